#include "tests/lockcore/random/retry_progress.h"

#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

CheckResult strict(HistoryBuilder h) { return with_lock_core_rules(h.history, h.check()); }

constexpr auto kProgress = Check::progress;
const std::string kNone = "not checked: a waiter could not reach a quorum";
const std::string kNoGrant =
    "not checked: no client acquired the lock, and no wait reached the time bound";

// Makes B fail one attempt per second from 1 s to `until_ms`.
void waits(HistoryBuilder& h, std::int64_t until_ms) {
  h.at(1'000).calls("B");
  for (std::int64_t ms = 1'000; ms < until_ms; ms += 1'000) {
    h.at(ms).sends("B", "b" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
  }
}

// The default bound in these tests is 1 s + 3 * (1 s + 2 * 250 ms) = 5.5 s.
TEST(RetryProgress, DetectsWaiterThatMissesFreeLock) {
  HistoryBuilder h;
  waits(h, 20'000);
  h.ends(20'000);
  const CheckResult check_result = strict(h);
  ASSERT_EQ(state(check_result, kProgress), "violated");
  const auto& finding = check_result[kProgress].findings.at(0);
  EXPECT_EQ(h.history.actors[finding.first_actor], "B");
  EXPECT_EQ(finding.overlap.begin, 1'000 * kMs);
  EXPECT_EQ(finding.overlap.end, 6'500 * kMs);
  EXPECT_EQ(check_result[kProgress].findings.size(), 1u);
}

TEST(RetryProgress, HoldsIfAcquiredWithinBound) {
  HistoryBuilder h;
  waits(h, 6'000);
  h.at(6'000).sends("B", "b").sets("B", "b", 60'000).returns("B").ends(20'000);
  EXPECT_EQ(state(strict(h), kProgress), "held");
}

// The bound is a 20 ms retry interval + 250 ms to reconnect + a 60 ms round = 330 ms.
TEST(RetryProgress, AllowsTimeToReconnect) {
  for (const std::int64_t acquired_at : {310, 360}) {
    HistoryBuilder h;
    h.lock(0).poll = h.lock(0).request_timeout = 20 * kMs;
    h.at(0).calls("B");
    for (std::int64_t ms = 0; ms < acquired_at; ms += 20) {
      h.at(ms).sends("B", "b" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
    }
    h.at(acquired_at).sends("B", "b").sets("B", "b", 60'000).returns("B").ends(20'000);
    EXPECT_EQ(state(strict(h), kProgress), acquired_at < 330 ? "held" : "violated");
  }
}

TEST(RetryProgress, ValidLeaseAndExpiringLeftoverExcuseWait) {
  HistoryBuilder h;
  h.lock().ttl = 30'000 * kMs;
  h.at(0).acquires("A", "a1", 30'000);
  waits(h, 10'000);
  h.at(10'000).does(Kind::process_crashed, "A");
  for (std::int64_t ms = 10'000; ms < 34'000; ms += 1'000) {
    h.at(ms).sends("B", "c" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
    if (ms == 30'000) h.key(Kind::key_expired, "n1", "", "a1");
  }
  HistoryBuilder never = h;
  h.at(34'000).sends("B", "b").sets("B", "b", 60'000).returns("B").ends(40'000);
  EXPECT_EQ(state(strict(h), kProgress), "held");
  for (std::int64_t ms = 34'000; ms < 37'000; ms += 1'000) {
    never.at(ms).sends("B", "d" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
  }
  EXPECT_EQ(state(strict(never.ends(37'000)), kProgress), "violated");
}

// A has taken "L" and waits for "M". B waits only for "L".
HistoryBuilder holds_one_and_waits_for_another(bool leased) {
  HistoryBuilder h;
  h.add_lock("M", {"n1"});
  h.lock(0).group = h.lock(1).group = 1;
  if (leased) h.on("M").at(0).acquires("C", "c1", 60'000);
  h.on("L").at(1'000).calls("A").sends("A", "a1").sets("A", "a1", 10'000);
  h.at(2'000).calls("B");
  for (std::int64_t ms = 3'000; ms < 60'000; ms += 3'000) {
    h.at(ms).key(Kind::key_ttl_changed, "n1", "A", "a1", (ms + 10'000) * kMs);
    h.sends("B", "b" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
  }
  h.ends(60'000);
  return h;
}

TEST(RetryProgress, GroupIsAvailableOnlyIfAllItsLocksAre) {
  EXPECT_NE(state(strict(holds_one_and_waits_for_another(true)), kProgress), "violated");
  EXPECT_EQ(state(strict(holds_one_and_waits_for_another(false)), kProgress), "violated");
  HistoryBuilder apart = holds_one_and_waits_for_another(true);
  apart.lock(0).group = apart.lock(1).group = 0;
  EXPECT_EQ(state(strict(apart), kProgress), "violated");
}

TEST(RetryProgress, KeyWithoutTtlExcusesOneLeaseDuration) {
  for (const std::int64_t waited : {14'000, 31'000}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").sets("A", "a1", -1);
    h.at(1).does(Kind::process_crashed, "A");
    waits(h, waited);
    h.at(waited).returns("B", 1).ends(40'000);
    const CheckResult check_result = strict(h);
    EXPECT_EQ(violated(check_result),
              waited == 31'000 ? "progress key-left-behind" : "key-left-behind");
  }
}

TEST(RetryProgress, BoundIncludesRestartDelay) {
  for (const std::int64_t until : {15'000, 25'000}) {
    HistoryBuilder h;
    h.lock().restart_delay = 10'000 * kMs;
    h.at(0).at_node(Kind::node_crashed, "n1").at(500).at_node(Kind::node_started, "n1", 0, 2);
    waits(h, until);
    EXPECT_EQ(state(strict(h.ends(until)), kProgress), until == 15'000 ? kNoGrant : "violated");
  }
}

TEST(RetryProgress, OnlyLongDelaysExcuseWait) {
  for (const int delays : {1, 2}) {
    HistoryBuilder h;
    for (int i = 0; i < delays; ++i) h.at(0).at_node(Kind::node_impaired, "n1", 1, 100 * kMs);
    waits(h, 20'000);
    EXPECT_EQ(state(strict(h.ends(20'000)), kProgress), delays == 1 ? "violated" : kNone);
  }
}

TEST(RetryProgress, EndlesslyRenewedLeftoverIsNoExcuse) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  waits(h, 2'000);
  h.at(2'000).releases("A").released("A", 3);
  for (std::int64_t ms = 3'000; ms < 40'000; ms += 3'000) {
    h.at(ms).key(Kind::key_ttl_changed, "n1", "A", "a1", (ms + 10'000) * kMs);
    h.sends("B", "b" + std::to_string(ms)).key(Kind::command_executed, "n1", "B", "");
  }
  EXPECT_EQ(state(strict(h.ends(40'000)), kProgress), "violated");
}

// The key of an old attempt is a leftover, even for its owner. That of a current attempt is not.
TEST(RetryProgress, AttemptKeyBecomesLeftoverAfterOneRound) {
  for (const std::int64_t ms : {12'000, 20'000}) {
    HistoryBuilder h;
    waits(h, 2'000);
    h.at(1'001).sets("B", "b1000", 10'000);
    for (std::int64_t next = 2'000; next < ms; next += 1'000) {
      h.at(next).sends("B", "c" + std::to_string(next)).key(Kind::command_executed, "n1", "B", "");
      if (next == 11'000) h.key(Kind::key_expired, "n1", "", "b1000");
    }
    EXPECT_EQ(state(strict(h.ends(ms)), kProgress), ms == 12'000 ? kNoGrant : "violated");
  }
}

// Builds a history in which each of two waiters gets one of two nodes in every round.
void split_votes(HistoryBuilder& lockstep, std::int64_t until) {
  lockstep.at(0).calls("A").calls("B");
  for (std::int64_t ms = 0; ms < until; ms += 500) {
    const std::string a = "a" + std::to_string(ms), b = "b" + std::to_string(ms);
    lockstep.at(ms).sends("A", a).sends("B", b);
    lockstep.sets("A", a, 10'000, {"n1"}).sets("B", b, 10'000, {"n2"});
    for (const char* node : {"n1", "n2"}) {
      lockstep.key(Kind::command_executed, node, "A", "")
          .key(Kind::command_executed, node, "B", "");
    }
    lockstep.at(ms + 10).key(Kind::key_deleted, "n1", "A", a);
    lockstep.key(Kind::key_deleted, "n2", "B", b);
  }
}

TEST(RetryProgress, UnresolvedSplitVoteIsViolation) {
  HistoryBuilder h({"n1", "n2"});
  split_votes(h, 12'000);
  EXPECT_EQ(state(strict(h.ends(12'000)), kProgress), "violated");
}

TEST(RetryProgress, SplitVoteThatResolvesHasLongerBound) {
  for (const std::int64_t ms : {12'000, 120'000}) {
    HistoryBuilder h({"n1", "n2"});
    split_votes(h, ms);
    h.at(ms).acquires("C", "c1", 10'000);
    EXPECT_EQ(state(h.ends(ms + 1).check(), kProgress) == "violated", ms == 120'000);
  }
}

TEST(RetryProgress, NotCheckedIfQuorumIsUnreachable) {
  const auto blocked = [](auto&& fault) {
    HistoryBuilder h;
    h.at(0);
    fault(h);
    h.at(1'000).calls("B").at(2'000).sends("B", "b1").ends(25'000);
    return state(strict(h), kProgress);
  };
  using H = HistoryBuilder;
  EXPECT_EQ(blocked([](H& h) { h.link(Kind::link_down, "B", "n1", 1); }), kNone);
  EXPECT_EQ(blocked([](H& h) { h.at_node(Kind::node_paused, "n1"); }), kNone);
  EXPECT_EQ(blocked([](H& h) { h.at_node(Kind::node_crashed, "n1"); }), kNone);
  EXPECT_EQ(blocked([](H& h) { h.at_node(Kind::node_demoted, "n1", h.node("n2")); }), kNone);
  EXPECT_EQ(blocked([](H& h) { h.does(Kind::process_paused, "B"); }), kNone);
  EXPECT_EQ(blocked([](H& h) { h.at_node(Kind::node_impaired, "n1", 1); }), kNone);
  const std::string few = "not checked: the master had too few replicas to grant the lock";
  EXPECT_EQ(blocked([](H& h) { h.lock().replicas = 1; }), few);
  // Missing replicas remain the reason even if an attempt has left a key.
  EXPECT_EQ(blocked([](H& h) {
              h.lock().replicas = 1;
              h.calls("A").sends("A", "a1").sets("A", "a1", 60'000).returns("A", /*cancelled*/ 6);
            }),
            few);
  // No server executed the attempts, although no fault explains it.
  EXPECT_EQ(blocked([](H&) {}), "not checked: a waiter's attempts did not execute on a quorum");
  // Two of three nodes are a quorum, so a waiter that sends no attempts violates the check.
  HistoryBuilder idle({"n1", "n2", "n3"});
  idle.at(0).at_node(Kind::node_crashed, "n2").at(1'000).calls("B").ends(30'000);
  EXPECT_EQ(state(strict(idle), kProgress), "violated");
}

// The bound is 5.5 s plus 7 s for resynchronization. It does not apply while the replica lags.
TEST(RetryProgress, AllowsTimeForReplicasToResync) {
  const auto violated = [](std::int64_t until, bool late) {
    HistoryBuilder h;
    h.lock().replicas = 1;
    h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
    if (late) h.at(0).at_node(Kind::node_impaired, "n1r", 1, history::kUnknownDelay);
    waits(h, until);
    h.ends(until);
    return state(strict(h), kProgress) == "violated";
  };
  EXPECT_FALSE(violated(13'400, false));
  EXPECT_TRUE(violated(13'600, false));
  EXPECT_FALSE(violated(20'000, true));
}

// n1 fails over at 5 s, and B finds the new master at 20 s. The 5.5 s bound starts then. If B sends
// no attempts at all, the bound starts at the failover.
TEST(RetryProgress, TimerStartsWhenWaiterFindsNewMaster) {
  const auto until = [](std::int64_t acquired_at, bool looks) {
    HistoryBuilder h;
    h.setup().nodes.push_back({h.node("n1r"), h.node("n1"), false});
    h.at(0).at_node(Kind::node_crashed, "n1").at(1'000).calls("B").sends("B", "b1");
    h.at(5'000).at_node(Kind::node_promoted, "n1r");
    h.at_node(Kind::master_changed, "n1r", h.node("n1"));
    for (std::int64_t ms = 6'000; looks && ms < acquired_at; ms += 1'000) {
      h.at(ms).sends("B", "b" + std::to_string(ms));
      if (ms >= 20'000) h.key(Kind::command_executed, "n1r", "B", "");
    }
    h.at(acquired_at).sends("B", "b").key(Kind::command_executed, "n1r", "B", "");
    h.sets("B", "b", 60'000, {"n1r"}).returns("B").ends(40'000);
    return strict(h);
  };
  EXPECT_EQ(state(until(20'000, true), kProgress), "held");
  EXPECT_EQ(state(until(25'000, true), kProgress), "held");
  const CheckResult never = until(30'000, true);
  ASSERT_EQ(state(never, kProgress), "violated");
  EXPECT_EQ(never[kProgress].findings.at(0).overlap.begin, 20'000 * kMs);
  EXPECT_EQ(never[kProgress].findings.at(0).overlap.end, 25'500 * kMs);
  EXPECT_EQ(state(until(12'000, false), kProgress), "violated");
}

TEST(RetryProgress, NodeIsImpairedUntilLastImpairmentEnds) {
  for (const int ended : {1, 2}) {
    HistoryBuilder h;
    h.at(0).at_node(Kind::node_impaired, "n1", 1).at_node(Kind::node_impaired, "n1", 1);
    h.at(500);
    for (int i = 0; i < ended; ++i) h.at_node(Kind::node_impaired, "n1", 0);
    h.at(1'000).calls("B").ends(30'000);
    EXPECT_EQ(state(strict(h), kProgress), ended == 2 ? "violated" : kNone);
  }
}

// A has crashed, and a clock jump on the server makes its key last for an hour.
TEST(RetryProgress, NotCheckedIfBoundOutlastsRun) {
  for (const std::int64_t deadline : {3'610'000, -2}) {
    HistoryBuilder h;
    h.at(0).acquires("A", "a1", 10'000);
    h.at(1'000).calls("B").at(2'000).at_node(Kind::clock_stepped, "n1", -3'600'000 * kMs);
    if (deadline > 0) h.key(Kind::key_ttl_changed, "n1", "", "a1", deadline * kMs);
    h.at(3'000).does(Kind::process_crashed, "A");
    HistoryBuilder short_wait = h;
    short_wait.at(12'000).returns("B", 1).ends(20'000);
    EXPECT_EQ(state(strict(short_wait), kProgress), "held")
        << "A acquired the lock, and B waited for only one lease duration";
    HistoryBuilder acquired_at = h;
    h.at(121'000).returns("B", 1).ends(150'000);
    EXPECT_EQ(state(strict(h), kProgress),
              deadline > 0
                  ? "not checked: the time bound of 3,613 s extends past the end of the run"
                  : "not checked: a key with an unknown expiry time outlasted the run");
    acquired_at.at(121'000).sends("B", "b").sets("B", "b", 10'000).returns("B").ends(150'000);
    EXPECT_EQ(state(strict(acquired_at), kProgress), "held");
  }
}

// B's clock freezes at 2 s, when 1 s of the 5.5 s bound has elapsed.
TEST(RetryProgress, TimerFollowsWaitersClock) {
  for (const std::int64_t acquired_at : {16'000, 17'000}) {
    HistoryBuilder h;
    waits(h, 2'000);
    h.at(2'000).does(Kind::clock_rate, "B", -1'000'000);
    HistoryBuilder never = h;
    h.at(12'000).does(Kind::clock_rate, "B", 0);
    h.at(12'000).sends("B", "c").key(Kind::command_executed, "n1", "B", "");
    h.at(acquired_at).sends("B", "b").sets("B", "b", 10'000).returns("B").ends(30'000);
    EXPECT_EQ(state(strict(h), kProgress), acquired_at == 16'000 ? "held" : "violated");
    EXPECT_EQ(state(strict(never.ends(30'000)), kProgress),
              "not checked: the wait ended before the time bound elapsed on the waiter's clock");
  }
}

TEST(RetryProgress, NotCheckedWithoutGrantOrExpiredTimer) {
  HistoryBuilder h;
  h.at(0).calls("A").at(3'000).returns("A", /*cancelled*/ 6).ends(5'000);
  EXPECT_EQ(state(strict(h), kProgress), kNoGrant);
}

TEST(RetryProgress, NotCheckedWithoutWaiterOrEvidence) {
  HistoryBuilder none;
  none.at(0).happens(Kind::fault_fired, 1).ends(10);
  const std::string no_grant =
      "not checked: no client requested a lock with a known validity window";
  EXPECT_EQ(state(strict(none), kProgress), no_grant);
  HistoryBuilder h;
  waits(h, 20'000);
  h.ends(20'000).setup().claims.claim = history::Claim::none;
  EXPECT_EQ(state(strict(h), kProgress), "not checked: no client acquired the lock");
}

}  // namespace
}  // namespace holdfast::check
