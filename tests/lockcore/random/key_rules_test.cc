// Tests the checks that inspect lock keys: non-owner-write, zombie-renewal, leak and validity.
// The clients use the lock core, so its stricter rules apply.
#include <gtest/gtest.h>

#include "tests/lockcore/random/retry_progress.h"
#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kNonOwner = Check::non_owner_write;
constexpr auto kZombie = Check::zombie_renewal;
constexpr auto kLeak = Check::key_left_behind;
constexpr auto kValidity = Check::validity;
const std::string kNoKeys = "not checked: no record of the servers' keys";

CheckResult by_all_rules(HistoryBuilder h) { return with_lock_core_rules(h.history, h.check()); }

// A's key expires at 10 s. B starts waiting for the lock at 1 s.
HistoryBuilder a_holds() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).calls("B").sends("B", "b1");
  return h;
}

TEST(NonOwnerWrite, DetectsDeleteOverwriteAndExtend) {
  for (const Kind kind : {Kind::key_deleted, Kind::key_set, Kind::key_ttl_changed}) {
    HistoryBuilder h = a_holds();
    const bool set = kind == Kind::key_set;
    h.at(2'000).key(kind, "n1", "B", set ? "b1" : "a1", 12'000 * kMs).ends(3'000);
    const CheckResult check_result = by_all_rules(h);
    ASSERT_EQ(state(check_result, kNonOwner), "violated");
    const auto& finding = check_result[kNonOwner].findings.at(0);
    EXPECT_EQ(h.history.actors[finding.first_actor], "B");
    EXPECT_EQ(h.history.actors[finding.second_actor], "A");
    EXPECT_EQ(finding.overlap.begin, 2'000 * kMs);
  }
}

TEST(NonOwnerWrite, IgnoresExpiredKeysOwnKeysAndOperators) {
  HistoryBuilder dead = a_holds();
  dead.at(10'000).key(Kind::key_expired, "n1", "", "a1");
  dead.at(10'001).key(Kind::key_set, "n1", "B", "b1", 20'000 * kMs).ends(11'000);
  EXPECT_EQ(state(dead.check(), kNonOwner), "held");
  HistoryBuilder own = a_holds();
  own.at(2'000).key(Kind::key_ttl_changed, "n1", "A", "a1", 12'000 * kMs);
  own.at(3'000).releases("A").key(Kind::key_deleted, "n1", "A", "a1").ends(4'000);
  EXPECT_EQ(state(own.check(), kNonOwner), "held");
  HistoryBuilder cause = a_holds();
  cause.at(2'000).key(Kind::key_deleted, "n1", "operator", "a1");
  cause.at(2'001).key(Kind::key_set, "n1", "", "a1", 10'000 * kMs);
  cause.at(2'002).key(Kind::key_deleted, "n1", "", "a1").ends(4'000);
  EXPECT_EQ(state(cause.check(), kNonOwner), "held");
}

TEST(NonOwnerWrite, AllowsRetryButNotSecondGrantOfSameClient) {
  HistoryBuilder retry = a_holds();
  retry.at(1'500).key(Kind::key_dropped, "n1", "", "a1", 1);
  retry.at(2'000).sets("B", "b1", 10'000).sends("B", "b2").sets("B", "b2", 10'000).returns("B");
  EXPECT_EQ(state(retry.ends(3'000).check(), kNonOwner), "held");
  HistoryBuilder again = a_holds();
  again.at(2'000).calls("A").sends("A", "a2").sets("A", "a2", 10'000).ends(3'000);
  EXPECT_EQ(state(again.check(), kNonOwner), "violated");
}

TEST(NonOwnerWrite, IsDetectedWithConstantToken) {
  HistoryBuilder h;
  h.at(0).acquires("A", "same", 10'000);
  h.at(1'000).calls("B").sends("B", "same");
  h.at(2'000).key(Kind::key_deleted, "n1", "B", "same").ends(3'000);
  EXPECT_EQ(state(h.check(), kNonOwner), "violated");
}

TEST(NonOwnerWrite, NotCheckedWithoutKeysOrContention) {
  HistoryBuilder h = a_holds();
  h.ends(3'000).setup().evidence.server_keys = false;
  EXPECT_EQ(state(h.check(), kNonOwner), kNoKeys);
  HistoryBuilder alone;
  alone.at(0).acquires("A", "a1", 10'000).ends(1);
  EXPECT_EQ(state(alone.check(), kNonOwner), "not checked: no contention");
  HistoryBuilder empty;
  empty.at(0).calls("A").at(1).returns("A", 1).ends(1);
  EXPECT_EQ(state(empty.check(), kNonOwner), "not checked: no lock key");
}

TEST(ZombieRenewal, DetectsRenewalSentAfterReleaseLossOrCrash) {
  for (const Kind end : {Kind::release_called, Kind::loss_notified, Kind::process_crashed}) {
    for (const bool after : {true, false}) {
      HistoryBuilder h;
      h.at(0).acquires("A", "a1", 10'000);
      if (after) h.at(1'000).does(end, "A");
      h.at(1'000).does(Kind::renewal_sent, "A", 0, 0, "a1");
      if (!after) h.at(1'000).does(end, "A");
      EXPECT_EQ(state(by_all_rules(h.ends(2'000)), kZombie), after ? "violated" : "held");
    }
  }
}

// A renewal sent at 3 s reaches n3 at 5 s. The release at 4 s has deleted the key on n1 and n2.
HistoryBuilder late_renewal(bool connection_lost = false) {
  HistoryBuilder h({"n1", "n2", "n3"});
  h.at(0).acquires("A", "a1", 10'000);
  h.at(3'000).does(Kind::renewal_sent, "A", 0, 0, "a1");
  if (connection_lost) h.at(3'500).link(Kind::connection_lost, "A", "n3");
  h.at(4'000).releases("A");
  h.key(Kind::key_deleted, "n1", "A", "a1").key(Kind::key_deleted, "n2", "A", "a1");
  h.released("A");
  h.at(5'000).key(Kind::key_ttl_changed, "n3", "A", "a1", 15'000 * kMs);
  return h;
}

TEST(ZombieRenewal, LateRenewalMustBeFollowedByRelease) {
  for (const bool behind : {true, false}) {
    HistoryBuilder h = late_renewal();
    if (behind) h.at(5'001).key(Kind::key_deleted, "n3", "A", "a1");
    EXPECT_EQ(state(by_all_rules(h.ends(8'000)), kZombie), behind ? "held" : "violated");
  }
}

// The renewal took 2 s, so the release, sent at 4 s, may take until 6 s.
TEST(ZombieRenewal, HoldsIfRunEndsWithReleaseInFlight) {
  for (const bool early : {true, false}) {
    HistoryBuilder h = late_renewal();
    EXPECT_EQ(state(by_all_rules(h.ends(early ? 5'900 : 6'900)), kZombie),
              early ? "held" : "violated");
  }
}

// n3 has executed one of two renewals. If it was the first one, the link's delay is 4 s.
TEST(ZombieRenewal, AttributesFirstTtlChangeToFirstRenewal) {
  for (const bool early : {true, false}) {
    HistoryBuilder h({"n1", "n2", "n3"});
    h.at(0).acquires("A", "a1", 10'000);
    h.at(1'000).does(Kind::renewal_sent, "A", 0, 0, "a1");
    h.at(3'800).does(Kind::renewal_sent, "A", 0, 0, "a1");
    h.at(4'000).releases("A");
    h.key(Kind::key_deleted, "n1", "A", "a1").key(Kind::key_deleted, "n2", "A", "a1");
    h.released("A");
    h.at(5'000).key(Kind::key_ttl_changed, "n3", "A", "a1", 15'000 * kMs);
    EXPECT_EQ(state(by_all_rules(h.ends(early ? 7'900 : 8'900)), kZombie),
              early ? "held" : "violated");
  }
}

// A command on a lost connection may still execute, and the release cannot be ordered after it.
TEST(ZombieRenewal, LostConnectionExcusesLateRenewal) {
  HistoryBuilder h = late_renewal(true);
  EXPECT_EQ(state(by_all_rules(h.ends(9'000)), kZombie), "held");
}

// A partition delays the release until after the key has expired.
TEST(ZombieRenewal, HoldsIfKeyExpiresWhileReleaseIsDelayed) {
  for (const bool held_back : {true, false}) {
    HistoryBuilder h = late_renewal();
    if (held_back) h.at(5'500).link(Kind::link_down, "A", "n3");
    h.at(15'000).key(Kind::key_expired, "n3", "", "a1");
    if (held_back) h.at(16'000).link(Kind::link_up, "A", "n3");
    EXPECT_EQ(state(by_all_rules(h.ends(20'000)), kZombie), held_back ? "held" : "violated");
  }
}

// Commands queue up on a node with a slow disk, and a crash discards the queue.
TEST(ZombieRenewal, HoldsIfCrashDiscardsQueuedRelease) {
  for (const bool slow : {true, false}) {
    HistoryBuilder h = late_renewal();
    if (slow) h.at_node(Kind::node_impaired, "n3", 1, history::kUnknownDelay);
    h.at(8'000).at_node(Kind::node_crashed, "n3").at(9'000).at_node(Kind::node_started, "n3", 0, 2);
    if (slow) h.at_node(Kind::node_impaired, "n3", 0, history::kUnknownDelay);
    h.at(15'000).key(Kind::key_expired, "n3", "", "a1");
    EXPECT_EQ(state(by_all_rules(h.ends(20'000)), kZombie), slow ? "held" : "violated");
  }
}

// A paused node or slow link can deliver several renewals late, followed by the release.
TEST(ZombieRenewal, AllowsSeveralLateRenewalsBeforeRelease) {
  for (const bool released : {true, false}) {
    HistoryBuilder h({"n1", "n2", "n3"});
    h.at(0).acquires("A", "a1", 10'000);
    h.at(3'000).does(Kind::renewal_sent, "A", 0, 0, "a1");
    h.at(3'300).does(Kind::renewal_sent, "A", 0, 0, "a1");
    h.at(4'000).releases("A");
    h.key(Kind::key_deleted, "n1", "A", "a1").key(Kind::key_deleted, "n2", "A", "a1");
    h.released("A");
    h.at(5'000).key(Kind::key_ttl_changed, "n3", "A", "a1", 15'000 * kMs);
    h.at(5'300).key(Kind::key_ttl_changed, "n3", "A", "a1", 15'300 * kMs);
    const Kind end = released ? Kind::key_deleted : Kind::key_expired;
    h.at(released ? 6'000 : 15'300).key(end, "n3", released ? "A" : "", "a1");
    EXPECT_EQ(state(by_all_rules(h.ends(20'000)), kZombie), released ? "held" : "violated");
  }
}

TEST(ZombieRenewal, NotCheckedWithoutRenewalsOrKeyEvents) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  EXPECT_EQ(state(by_all_rules(h), kZombie), "not checked: no renewal");
  h.at(1'000).does(Kind::renewal_sent, "A", 0, 0, "a1");
  h.setup().evidence.server_keys = false;
  EXPECT_EQ(state(by_all_rules(h), kZombie), kNoKeys);
  h.at(2'000).releases("A").does(Kind::renewal_sent, "A", 0, 0, "a1");
  EXPECT_EQ(state(by_all_rules(h), kZombie),
            "violated");  // Client events are enough to detect this.
}

// A failed acquire whose SET executed on n1. The client sends a release.
HistoryBuilder failed() {
  HistoryBuilder h;
  h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 10'000);
  h.at(300).does(Kind::release_sent, "A", 1, 0, "a1").returns("A", 4);
  return h;
}

TEST(Leak, DetectsKeyLeftAfterFailedAcquireOrRelease) {
  HistoryBuilder h = failed();
  h.at(10'000).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
  const CheckResult check_result = by_all_rules(h);
  ASSERT_EQ(state(check_result, kLeak), "violated");
  const auto& finding = check_result[kLeak].findings.at(0);
  EXPECT_EQ(finding.overlap.begin, 550 * kMs);
  EXPECT_EQ(finding.overlap.end, 10'000 * kMs);
  EXPECT_EQ(h.history.nodes[finding.node], "n1");
  HistoryBuilder released;
  released.at(0).acquires("A", "a1", 10'000).at(500).releases("A").released("A", 3).ends(5'000);
  EXPECT_EQ(state(by_all_rules(released), kLeak), "violated");
}

TEST(Leak, HoldsIfCleanupIsLateImpossibleOrUnnecessary) {
  HistoryBuilder late = failed();
  late.at(5'000).key(Kind::key_deleted, "n1", "A", "a1").ends(11'000);
  EXPECT_EQ(state(by_all_rules(late), kLeak), "held");
  HistoryBuilder lost = failed();
  lost.link(Kind::connection_lost, "A", "n1").ends(11'000);
  EXPECT_EQ(state(by_all_rules(lost), kLeak), "held");
  HistoryBuilder crash = failed();
  crash.does(Kind::process_crashed, "A").ends(11'000);
  EXPECT_EQ(state(by_all_rules(crash), kLeak), "held");
  HistoryBuilder rest = failed();
  rest.at(540).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
  EXPECT_EQ(state(by_all_rules(rest), kLeak), "held");
  HistoryBuilder promoted = failed();
  promoted.at_node(Kind::node_promoted, "n1").ends(11'000);
  EXPECT_EQ(state(by_all_rules(promoted), kLeak), "held");
}

// min_hold or a pause can delay the release command for up to the call's time bound.
TEST(Leak, UnsentReleaseMayUseCallBound) {
  for (const bool long_ago : {false, true}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000);
    h.at(1'000).does(Kind::release_called, "A", 2'000 * kMs);
    h.ends(long_ago ? 4'000 : 2'900);
    EXPECT_EQ(state(by_all_rules(h), kLeak),
              long_ago ? "violated"
                       : "not checked: the time bound of 9 s extends past the end of the run");
  }
}

// The release is called at 1 s and must be sent within 2 s. The client crashes at 4 s.
TEST(Leak, ReleaseDeadlineFollowsClientClock) {
  for (const std::int64_t ppm : {0, -500'000, -1'000'000}) {
    HistoryBuilder h;
    h.at(0).does(Kind::clock_rate, "A", ppm).acquires("A", "a1", 10'000);
    h.at(1'000).does(Kind::release_called, "A", 2'000 * kMs);
    h.at(4'000).does(Kind::process_crashed, "A");
    h.at(10'000).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), ppm == 0 ? "violated" : "held") << ppm;
  }
}

// The node's clock, which times WAIT, is frozen from 300 ms to 5 s.
TEST(Leak, ReleaseBehindWaitFollowsNodeClock) {
  for (const int replicas : {0, 1}) {
    for (const std::int64_t gone : {5'200, 5'300}) {
      HistoryBuilder h = failed();
      h.lock().replicas = replicas;
      h.at_node(Kind::clock_rate, "n1", -1'000'000).at(5'000).at_node(Kind::clock_rate, "n1");
      h.at(gone).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
      EXPECT_EQ(state(by_all_rules(h), kLeak),
                replicas == 1 && gone == 5'200 ? "held" : "violated");
    }
  }
}

// The client crashes during min_hold. The cleanup of its first attempt must not count as the
// release.
TEST(Leak, CleanupOfEarlierAttemptIsNotTheRelease) {
  for (const bool sent : {false, true}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a:1");
    h.at(20).does(Kind::release_sent, "A", 1, 0, "a:1");
    h.at(40).sends("A", "a:2").sets("A", "a:2", 10'000).returns("A");
    h.at(500).does(Kind::release_called, "A", 4'000 * kMs);
    if (sent) h.does(Kind::release_sent, "A", 0, 0, "a:2");
    h.at(1'500).does(Kind::process_crashed, "A");
    h.at(10'040).key(Kind::key_expired, "n1", "", "a:2").ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), sent ? "violated" : "held");
  }
}

TEST(Leak, FaultAfterCleanupDeadlineIsNoExcuse) {
  for (const std::int64_t when : {400, 5'000}) {
    HistoryBuilder lost = failed();
    lost.at(when).link(Kind::connection_lost, "A", "n1").ends(11'000);
    EXPECT_EQ(state(by_all_rules(lost), kLeak), when < 550 ? "held" : "violated");
    HistoryBuilder crash = failed();
    crash.at(when).does(Kind::process_crashed, "A").ends(11'000);
    EXPECT_EQ(state(by_all_rules(crash), kLeak), when < 550 ? "held" : "violated");
  }
}

TEST(Leak, LostConnectionDoesNotExcuseMissingCleanup) {
  HistoryBuilder h;
  h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 10'000);
  h.at(1).link(Kind::connection_lost, "A", "n1").returns("A", 4).ends(11'000);
  EXPECT_EQ(state(by_all_rules(h), kLeak), "violated");
}

// The key stays on n3, whose connection broke long before the release.
TEST(Leak, EarlierLostConnectionDoesNotExcuseReleaseThatExecuted) {
  for (const bool executed : {true, false}) {
    HistoryBuilder h({"n1", "n2", "n3"});
    h.at(0).acquires("A", "a1", 10'000).at(100).link(Kind::connection_lost, "A", "n3");
    h.at(1'000).releases("A");
    h.key(Kind::key_deleted, "n1", "A", "a1").key(Kind::key_deleted, "n2", "A", "a1");
    if (executed) h.key(Kind::command_executed, "n3", "A", "a1");
    EXPECT_EQ(state(by_all_rules(h.released("A").ends(11'000)), kLeak),
              executed ? "violated" : "held");
  }
}

TEST(Leak, DelayedRenewalIsNotMistakenForTheRelease) {
  for (const bool renewed : {true, false}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000);
    if (renewed) h.at(900).does(Kind::renewal_sent, "A", 0, 0, "a1");
    h.at(950).link(Kind::connection_lost, "A", "n1");
    h.at(1'000).releases("A").at(1'100).released("A", 3);
    h.at(2'000).key(Kind::command_executed, "n1", "A", "a1", 1).ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), renewed ? "held" : "violated");
  }
}

TEST(Leak, TtlMustNotExceedDeclaredLease) {
  const auto leak = [](std::int64_t lease_ms, std::int64_t ttl_ms, std::int64_t node_ppm) {
    HistoryBuilder h;
    h.at(0).at_node(Kind::clock_rate, "n1", node_ppm).calls("A");
    h.history.events.back().set_ttl_override(lease_ms * kMs);
    h.sends("A", "a1").sets("A", "a1", ttl_ms).returns("A");
    h.at(10).releases("A").key(Kind::key_deleted, "n1", "A", "a1").released("A");
    return state(by_all_rules(h.ends(1'000)), kLeak);
  };
  EXPECT_EQ(leak(0, 10'001, 0), "held");
  EXPECT_EQ(leak(0, 20'000, 0), "violated");
  EXPECT_EQ(leak(0, 20'000, -500'000), "held");
  EXPECT_EQ(leak(20'000, 20'000, 0), "held");
  EXPECT_EQ(leak(2'000, 10'000, 0), "violated");
}

TEST(Leak, AcquireMayCorrectLongTtl) {
  HistoryBuilder h;
  h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 300'000);
  h.at(1).key(Kind::key_ttl_changed, "n1", "A", "a1", 10'001 * kMs).at(2).returns("A");
  h.at(10).releases("A").key(Kind::key_deleted, "n1", "A", "a1").released("A");
  EXPECT_EQ(state(by_all_rules(h.ends(1'000)), kLeak), "held");
}

TEST(Leak, SlowLinkOnlyPostponesCleanup) {
  for (const bool slow : {true, false}) {
    HistoryBuilder h = failed();
    Event impaired;
    impaired.kind = Kind::node_impaired;
    impaired.actor = h.actor("A");
    impaired.node = h.node("n1");
    impaired.set_impaired(true).set_delay(slow ? history::kUnknownDelay : 0);
    h.at(310).add(impaired);
    impaired.set_impaired(false);
    h.at(2'000).add(impaired).ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), slow ? "violated" : "held");
  }
}

TEST(Leak, NotCheckedIfKeyMayOutlastRun) {
  // A crashed client's key stays until it expires.
  for (const std::int64_t ends : {5'000, 11'000}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000).at(2'000).does(Kind::process_crashed, "A");
    h.ends(ends);
    EXPECT_EQ(state(by_all_rules(h), kLeak),
              ends == 11'000
                  ? "held"
                  : "not checked: the time bound of 8 s extends past the end of the run");
  }
  HistoryBuilder stepped;  // After the clock jump, the key expires in an hour.
  stepped.at(0).acquires("A", "a1", 10'000);
  stepped.at(1'000).at_node(Kind::clock_stepped, "n1", -3'600'000 * kMs);
  stepped.key(Kind::key_ttl_changed, "n1", "", "a1", 3'610'000 * kMs);
  stepped.at(2'000).does(Kind::process_crashed, "A").ends(150'000);
  EXPECT_EQ(state(by_all_rules(stepped), kLeak),
            "not checked: the time bound of 3,608 s extends past the end of the run");
  HistoryBuilder unknown;
  unknown.at(0).acquires("A", "a1", 10'000);
  unknown.at(1'000).at_node(Kind::clock_stepped, "n1", -3'600'000 * kMs);
  unknown.at(2'000).does(Kind::process_crashed, "A").ends(150'000);
  EXPECT_EQ(state(by_all_rules(unknown), kLeak),
            "not checked: a key with an unknown expiry time outlasted the run");
}

TEST(Leak, NotCheckedWhileKeyIsInUse) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000).ends(5'000);
  EXPECT_EQ(state(by_all_rules(h), kLeak),
            "not checked: every lock key was still in use at the end");
  HistoryBuilder over;
  over.at(0).acquires("A", "a1", 10'000).at(1'000).releases("A");
  over.key(Kind::key_deleted, "n1", "A", "a1").released("A").ends(5'000);
  EXPECT_EQ(state(by_all_rules(over), kLeak), "held");
}

// n1r is the master during the release. A second failover may then direct clients to n1s.
TEST(Leak, IgnoresKeyOnFormerMaster) {
  for (const bool moved : {false, true}) {
    HistoryBuilder h;
    h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
    h.setup().nodes.push_back({h.node("n1s"), h.node("n1"), false});
    h.at(0).at_node(Kind::master_changed, "n1r", h.node("n1"));
    h.at(100).acquires("A", "a1", 10'000).key(Kind::key_set, "n1r", "A", "a1", 10'100 * kMs);
    h.at(1'000).releases("A").key(Kind::key_deleted, "n1", "A", "a1").released("A");
    if (moved) h.at(1'010).at_node(Kind::master_changed, "n1s", h.node("n1"));
    h.at(10'100).key(Kind::key_expired, "n1r", "", "a1").ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), moved ? "held" : "violated");
  }
}

TEST(Leak, ExcludesTimeWhileUnreachable) {
  for (const bool leaves : {false, true}) {
    HistoryBuilder h = failed();
    h.at(310).link(Kind::link_down, "A", "n1", 1);
    h.at(6'000).link(Kind::link_up, "A", "n1");
    h.at(leaves ? 8'000 : 6'200).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), leaves ? "violated" : "held");
    HistoryBuilder p = failed();
    p.at(310).does(Kind::process_paused, "A").at(6'000).does(Kind::process_resumed, "A");
    p.at(leaves ? 8'000 : 6'200).key(Kind::key_expired, "n1", "", "a1").ends(11'000);
    EXPECT_EQ(state(by_all_rules(p), kLeak), leaves ? "violated" : "held");
  }
}

TEST(Leak, GrantsLastCommandRestartsTimeout) {
  for (const char* token : {"a1", "", "b1"}) {  // "b1" belongs to another grant.
    HistoryBuilder h = failed();
    h.at(1'000).calls("B").sends("B", "b1");
    h.at(2'000).key(Kind::command_executed, "n1", "A", token);
    h.at(2'200).key(Kind::key_expired, "n1", "", "a1").ends(3'000);
    EXPECT_EQ(state(by_all_rules(h), kLeak), std::string(token) == "b1" ? "violated" : "held");
  }
}

TEST(Leak, DetectsKeyWithoutTtlEvenAfterCrash) {
  for (const bool crash : {true, false}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", -1);
    h.at(1);
    crash ? h.does(Kind::process_crashed, "A") : h.returns("A");
    EXPECT_EQ(state(by_all_rules(h.ends(1'000)), kLeak), "violated");
  }
  HistoryBuilder busy;
  busy.at(0).calls("A").sends("A", "a1").sets("A", "a1", -1);
  busy.at(5'000).key(Kind::key_ttl_changed, "n1", "A", "a1", 15'000 * kMs).returns("A");
  EXPECT_EQ(state(by_all_rules(busy.ends(6'000)), kLeak), "held");
}

// An unreachable owner cannot delete the key, so the lock would stay taken forever.
TEST(Leak, PartitionDoesNotExcuseKeyWithoutTtl) {
  for (const Kind loss : {Kind::connection_lost, Kind::link_down}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", -1);
    h.at(1).link(loss, "A", "n1", 1);
    h.at(300).returns("A", 4);
    const CheckResult check_result = by_all_rules(h.ends(20'000));
    ASSERT_EQ(state(check_result, kLeak), "violated");
    EXPECT_EQ(check_result[kLeak].findings.at(0).overlap.begin, 550 * kMs);
  }
}

// The server crashes 20 ms after SETNX and restarts at 3 s, with or without the key.
TEST(Leak, IgnoresKeyWithoutTtlWhileServerIsDown) {
  for (const bool read_back : {true, false}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", -1);
    h.at(20).at_node(Kind::node_crashed, "n1");
    h.key(Kind::key_dropped, "n1", "", "a1", static_cast<int>(history::DropCause::restart));
    h.at(300).returns("A", 4);
    h.at(3'000).at_node(Kind::node_started, "n1", 0, 2);
    if (read_back) h.key(Kind::key_set, "n1", "", "a1", -1);
    const CheckResult check_result = by_all_rules(h.ends(20'000));
    ASSERT_EQ(state(check_result, kLeak), read_back ? "violated" : "held");
    if (!read_back) continue;
    EXPECT_EQ(check_result[kLeak].findings.at(0).overlap.begin, 3'250 * kMs);
  }
}

TEST(Leak, NotCheckedWithoutKeys) {
  HistoryBuilder h = failed();
  h.ends(11'000).setup().evidence.server_keys = false;
  EXPECT_EQ(state(by_all_rules(h), kLeak), kNoKeys);
  HistoryBuilder none;
  none.at(0).calls("A").at(1).returns("A", 1).ends(5'000);
  EXPECT_EQ(state(by_all_rules(none), kLeak), "not checked: no lock key");
}

TEST(Validity, QuorumMustKeepKeyUntilValidUntil) {
  for (const std::int64_t claimed : {9'900, 8'000}) {
    HistoryBuilder h({"n1", "n2", "n3"});
    h.at(0).calls("A").sends("A", "a1");
    h.sets("A", "a1", 10'000, {"n1"}).sets("A", "a1", 8'000, {"n2"});  // n2's clock is fast
    h.at(2).does(Kind::validity_checked, "A", claimed * kMs, 0, "a1").returns("A").ends(100);
    EXPECT_EQ(state(h.check(), kValidity), claimed == 8'000 ? "held" : "violated");
  }
}

TEST(Validity, ChecksLockThatCountsPlainTtl) {
  for (const std::int64_t claimed : {10'000, 10'200}) {
    HistoryBuilder h;
    h.setup().claims.claim = history::Claim::deadline_from_reply;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 10'000);
    h.at(claimed - 10'000).does(Kind::valid_until, "A", claimed * kMs).returns("A").ends(300);
    EXPECT_EQ(state(h.check(), kValidity), claimed == 10'000 ? "held" : "violated");
  }
}

TEST(Validity, HoldsIfClockJumpMakesExpiryUnknown) {
  for (const bool skewed : {true, false}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 8'000);
    if (skewed) h.at(1).at_node(Kind::clock_stepped, "n1", -5'000 * kMs);
    h.at(2).does(Kind::validity_checked, "A", 9'900 * kMs, 0, "a1").returns("A").ends(100);
    EXPECT_EQ(state(h.check(), kValidity), skewed ? "held" : "violated");
  }
}

TEST(Validity, RenewalIsCheckedAgainstExtendedKey) {
  for (const bool prolonged : {true, false}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000);
    if (prolonged) h.at(3'000).key(Kind::key_ttl_changed, "n1", "A", "a1", 13'000 * kMs);
    h.at(3'001).does(Kind::validity_checked, "A", 12'900 * kMs, 1, "a1").ends(4'000);
    EXPECT_EQ(state(h.check(), kValidity), prolonged ? "held" : "violated");
  }
}

TEST(Validity, AcquireMustFailIfNoValidityRemains) {
  for (const std::int64_t outcome : {0, 2}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", 10'000);
    h.at(12'000).does(Kind::validity_checked, "A", 9'900 * kMs, 0, "a1");
    h.returns("A", outcome).ends(12'100);
    EXPECT_EQ(state(h.check(), kValidity),
              outcome == 0 ? "violated" : "not checked: no client computed a validity window");
  }
}

TEST(Validity, NotCheckedWithoutValidityWindowOrEvidence) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(20'000).does(Kind::validity_checked, "A", 9'900 * kMs, 0, "a1").ends(20'001);  // Expired.
  EXPECT_EQ(state(h.check(), kValidity), "not checked: no client computed a validity window");
  h.setup().evidence.handle = false;
  EXPECT_EQ(state(h.check(), kValidity), "not checked: no record of the clients' leases");
}

}  // namespace
}  // namespace holdfast::check
