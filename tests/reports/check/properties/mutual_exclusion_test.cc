// Tests mutual-exclusion, lease-exclusion and key-lost.
#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kMutual = Check::mutual_exclusion;
constexpr auto kLeases = Check::lease_exclusion;
constexpr auto kBacked = Check::key_lost;

// A stays in its critical section after its validity window ends at 9.9 s. B acquires at 10.1 s.
HistoryBuilder outlived() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(9'000).calls("B").sends("B", "b1");
  h.at(9'900).does(Kind::valid_until_reached, "A").does(Kind::loss_notified, "A");
  h.at(10'000).key(Kind::key_expired, "n1", "", "a1");
  h.at(10'100).sends("B", "b2").sets("B", "b2", 10'000).returns("B");
  return h;
}

TEST(MutualExclusion, DetectsOverlappingCriticalSections) {
  HistoryBuilder h = outlived();
  h.at(12'000).releases("A").released("A", 1);
  h.at(13'000).releases("B").key(Kind::key_deleted, "n1", "B", "b2").released("B").ends(20'000);
  const CheckResult check_result = h.check();
  EXPECT_EQ(violated(check_result), "mutual-exclusion");
  const auto& finding = check_result[kMutual].findings.at(0);
  EXPECT_EQ(h.history.actors[finding.first_actor], "A");
  EXPECT_EQ(h.history.actors[finding.second_actor], "B");
  EXPECT_EQ(finding.overlap.begin, 10'100 * kMs);
  EXPECT_EQ(finding.overlap.end, 12'000 * kMs);
  EXPECT_FALSE(finding.leases_overlap);
  EXPECT_FALSE(holders_had_leases(check_result));
  EXPECT_EQ(check_result.grants, 2u);
  EXPECT_EQ(check_result.contended_grants, 2u);
}

TEST(MutualExclusion, AllowsAdjacentCriticalSections) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(900).calls("B").sends("B", "b0").at(1'000).releases("A");
  h.key(Kind::key_deleted, "n1", "A", "a1").sends("B", "b1").sets("B", "b1", 10'000).returns("B");
  h.released("A").ends(2'000);
  const CheckResult check_result = h.check();
  EXPECT_EQ(state(check_result, kMutual), "held");
  EXPECT_EQ(state(check_result, kLeases), "held");
  EXPECT_FALSE(holders_had_leases(check_result));
}

TEST(MutualExclusion, CrashEndsCriticalSectionButPauseDoesNot) {
  for (const bool crash : {true, false}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 1'000);
    h.at(500).does(crash ? Kind::process_crashed : Kind::process_paused, "A");
    h.at(900).calls("B").sends("B", "b0");
    h.at(950).does(Kind::valid_until_reached, "A");
    h.at(1'000).key(Kind::key_expired, "n1", "", "a1");
    h.at(1'001).sends("B", "b1").sets("B", "b1", 1'000).returns("B").ends(1'500);
    EXPECT_EQ(state(h.check(), kMutual), crash ? "held" : "violated");
  }
}

TEST(MutualExclusion, LocksConflictIfTheyGuardSameResource) {
  for (const bool common : {true, false}) {
    HistoryBuilder h;
    h.add_lock("M", {"n1"});
    if (common) h.lock(1).guards.push_back(h.resource("stock"));
    h.at(0).acquires("A", "a1", 1'000);
    h.on("M").at(100).acquires("B", "b1", 1'000).ends(500);
    const CheckResult check_result = h.check();
    EXPECT_EQ(state(check_result, kMutual), common ? "violated" : "not checked: no contention");
    EXPECT_FALSE(holders_had_leases(check_result));
  }
}

TEST(MutualExclusion, NotCheckedWithoutGrantOrContention) {
  HistoryBuilder no_grant;
  no_grant.at(0).calls("A").at(10).returns("A", 1).ends(20);
  EXPECT_EQ(state(no_grant.check(), kMutual), "not checked: no client acquired a lock");
  HistoryBuilder alone;
  alone.at(0).acquires("A", "a1", 1'000).at(500).ends(600);
  EXPECT_EQ(state(alone.check(), kMutual), "not checked: no contention");
}

// Clients that run one after the other need no lock. Waiting for a crashed owner's key is
// contention.
TEST(MutualExclusion, NotCheckedForSequentialClients) {
  HistoryBuilder apart;
  apart.at(0).acquires("A", "a1", 1'000);
  apart.at(500).releases("A").key(Kind::key_deleted, "n1", "A", "a1").released("A");
  apart.at(600).acquires("B", "b1", 1'000).ends(700);
  EXPECT_EQ(state(apart.check(), kMutual), "not checked: no contention");
  HistoryBuilder behind_a_crash;
  behind_a_crash.at(0).acquires("A", "a1", 1'000).at(500).does(Kind::process_crashed, "A");
  behind_a_crash.at(600).calls("B").sends("B", "b1").at(700).returns("B", 1).ends(800);
  EXPECT_EQ(state(behind_a_crash.check(), kMutual), "held");
}

TEST(MutualExclusion, NestedAcquireBelongsToOuterGrant) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  const auto outer = h.grant("A");
  h.at(10).calls("A").sends("A", "a1").returns("A");
  h.at(20).releases("A").about("A", outer);
  h.at(30).calls("B").sends("B", "b1");
  h.at(40).returns("B", 1).ends(50);
  const CheckResult check_result = h.check();
  EXPECT_EQ(check_result.grants, 1u);
  EXPECT_EQ(state(check_result, kLeases), "held");
  EXPECT_EQ(state(check_result, kBacked), "held");
}

TEST(LeaseExclusion, DetectsOverlapOutsideCriticalSections) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).does(Kind::section_left, "A").key(Kind::key_dropped, "n1", "", "a1", 1);
  h.at(2'000).acquires("B", "b1", 10'000);
  h.at(3'000).releases("A").released("A", 2).ends(4'000);
  const CheckResult check_result = h.check();
  EXPECT_EQ(violated(check_result), "lease-exclusion key-lost");
  EXPECT_NE(check_result[Check::mutual_exclusion].state, State::violated);
  EXPECT_EQ(check_result[kLeases].findings.at(0).overlap.begin, 2'000 * kMs);
  EXPECT_EQ(check_result[kLeases].findings.at(0).overlap.end, 3'000 * kMs);
}

TEST(LeaseExclusion, WindowEndsOnReleaseLossCrashOrTimeout) {
  for (const Kind end : {Kind::release_called, Kind::loss_notified, Kind::held_returned,
                         Kind::process_crashed, Kind::valid_until_reached}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000);
    h.at(1'000).does(end, "A", 0, 990 * kMs).key(Kind::key_dropped, "n1", "", "a1", 1);
    h.at(1'000).acquires("B", "b1", 10'000).ends(2'000);
    EXPECT_EQ(state(h.check(), kLeases), "held") << static_cast<int>(end);
  }
}

TEST(LeaseExclusion, SuccessfulHeldCallDoesNotEndWindow) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).does(Kind::held_returned, "A", 1, 990 * kMs);
  h.at(1'000).key(Kind::key_dropped, "n1", "", "a1", 1).acquires("B", "b1", 10'000).ends(2'000);
  EXPECT_EQ(violated(h.check()), "mutual-exclusion lease-exclusion key-lost");
  EXPECT_TRUE(holders_had_leases(h.check()));
}

TEST(LeaseExclusion, WindowIsEmptyIfItEndsBeforeAcquireReturns) {
  HistoryBuilder h;
  h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 10'000).does(Kind::process_paused, "A");
  h.at(9'900).does(Kind::valid_until_reached, "A");
  h.at(10'000).key(Kind::key_expired, "n1", "", "a1");
  h.at(10'001).acquires("B", "b1", 10'000);
  h.at(11'000).does(Kind::process_resumed, "A").returns("A").ends(12'000);
  const CheckResult check_result = h.check();
  EXPECT_EQ(violated(check_result), "mutual-exclusion");
  EXPECT_FALSE(holders_had_leases(check_result));
}

TEST(LeaseExclusion, NotCheckedIfWindowEndIsUnknown) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).key(Kind::key_dropped, "n1", "", "a1", 1).acquires("B", "b1", 10'000).ends(2'000);
  h.setup().evidence.handle = false;
  const std::string unknown = "not checked: no validity window with a known end";
  EXPECT_EQ(state(h.check(), kLeases), unknown);
  EXPECT_EQ(state(h.check(), kBacked), unknown);
  EXPECT_FALSE(holders_had_leases(h.check()));
  h.setup().claims.claim = history::Claim::until_lost;  // This needs no lease events.
  EXPECT_EQ(state(h.check(), kLeases), "violated");
  h.setup().claims.claim = history::Claim::none;
  EXPECT_EQ(state(h.check(), kLeases), unknown);
}

TEST(QuorumBacked, NeedsAQuorumAtEveryInstant) {
  HistoryBuilder h({"n1", "n2", "n3"});
  h.at(0).acquires("A", "a1", 10'000, {"n1", "n2"});
  h.at(1'000).key(Kind::key_dropped, "n2", "", "a1", 2);
  h.at(1'500).sets("A", "a1", 10'000, {"n3"});
  h.at(2'000).releases("A").ends(2'100);
  const CheckResult check_result = h.check();
  EXPECT_EQ(violated(check_result), "key-lost");
  const auto& finding = check_result[kBacked].findings.at(0);
  EXPECT_EQ(finding.overlap.begin, 1'000 * kMs);
  EXPECT_EQ(finding.overlap.end, 1'500 * kMs);
  EXPECT_EQ(h.history.nodes[finding.node], "n2");
}

TEST(QuorumBacked, IgnoresZeroLengthGap) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).key(Kind::key_dropped, "n1", "", "a1", 2).sets("A", "a1", 10'000);
  h.at(2'000).key(Kind::key_expired, "n1", "", "a1").releases("A").ends(3'000);
  EXPECT_EQ(state(h.check(), kBacked), "held");
}

TEST(QuorumBacked, CountsTokenOfEarlierAttempt) {
  HistoryBuilder h({"n1", "n2", "n3"});
  h.at(0).calls("A").sends("A", "a:1").sets("A", "a:1", 10'000, {"n1"});
  h.at(300).sends("A", "a:2").sets("A", "a:2", 10'000, {"n2"}).returns("A");
  h.at(1'000).releases("A").ends(3'000);
  EXPECT_EQ(state(h.check(), kBacked), "held");
}

TEST(QuorumBacked, ConstantTokenCountsOnlyForItsWriter) {
  HistoryBuilder h;
  h.at(0).acquires("A", "same", 10'000);
  h.at(1'000).key(Kind::key_deleted, "n1", "B", "same").acquires("B", "same", 10'000);
  h.at(2'000).releases("A").at(2'500).releases("B").ends(3'000);
  const CheckResult check_result = h.check();
  ASSERT_EQ(state(check_result, kBacked), "violated");
  EXPECT_EQ(check_result[kBacked].findings.size(), 1u);
  EXPECT_EQ(h.history.actors[check_result[kBacked].findings[0].first_actor], "A");
}

TEST(QuorumBacked, FollowsTheAddressToThePromotedReplica) {
  for (const bool replicated : {true, false}) {
    HistoryBuilder h;
    h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
    h.at(0).acquires("A", "a1", 10'000);
    if (replicated) h.at(1).key(Kind::key_set, "n1r", "", "a1", 10'000 * kMs);
    h.at(100).at_node(Kind::node_crashed, "n1");
    h.at(200).at_node(Kind::node_promoted, "n1r");
    h.at_node(Kind::master_changed, "n1r", h.node("n1"));
    h.at(1'000).releases("A").ends(2'000);
    EXPECT_EQ(state(h.check(), kBacked), replicated ? "held" : "violated");
  }
}

TEST(QuorumBacked, KeyLostInCrashCountsUntilRestart) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).at_node(Kind::node_crashed, "n1").key(Kind::key_dropped, "n1", "", "a1", 3);
  h.at(1'050).at_node(Kind::node_started, "n1", 0, 2);
  h.at(2'000).releases("A").ends(2'100);
  const CheckResult check_result = h.check();
  ASSERT_EQ(violated(check_result), "key-lost");
  EXPECT_EQ(check_result[kBacked].findings[0].overlap.begin, 1'050 * kMs);
}

TEST(QuorumBacked, HoldsIfRestartKeepsKeyOrNodeStaysDown) {
  HistoryBuilder kept;
  kept.at(0).acquires("A", "a1", 10'000);
  kept.at(1'000).at_node(Kind::node_crashed, "n1");
  kept.at(1'050).at_node(Kind::node_started, "n1", 0, 2);
  kept.key(Kind::key_set, "n1", "", "a1", 10'000 * kMs);
  kept.at(2'000).releases("A").ends(3'000);
  EXPECT_EQ(state(kept.check(), kBacked), "held");
  HistoryBuilder away;
  away.at(0).acquires("A", "a1", 10'000);
  away.at(1'000).at_node(Kind::node_crashed, "n1").key(Kind::key_dropped, "n1", "", "a1", 3);
  away.at(2'000).releases("A").ends(3'000);
  EXPECT_EQ(state(away.check(), kBacked), "held");
}

TEST(QuorumBacked, NotCheckedWithoutKeyEvents) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000).at(1).ends(2);
  h.setup().evidence.server_keys = false;
  EXPECT_EQ(state(h.check(), kBacked), "not checked: no record of the servers' keys");
}

}  // namespace
}  // namespace holdfast::check
