// Tests lease renewal and loss notification.
#include <gtest/gtest.h>

#include <map>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan plan_for(bool watchdog, Duration work) {
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.options.watchdog = watchdog;
  plan.options.request_timeout = 250ms;
  plan.work = work;
  return plan;
}

constexpr Duration kDrift = 92ms;  // The drift allowance for a ttl of 9 s.

bool has_subsequence(const std::vector<Kind>& event_kinds, const std::vector<Kind>& wanted) {
  auto next = event_kinds.begin();
  for (Kind kind : wanted) {
    next = std::find(next, event_kinds.end(), kind);
    if (next == event_kinds.end()) return false;
  }
  return true;
}

TEST(Watchdog, RenewsEveryThirdOfTheTtlUntilTheRelease) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 25s);
  plan.check_held = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  const auto renewed = fixture.a.all(Kind::renewed);
  ASSERT_EQ(renewed.size(), 8u);
  for (std::size_t i = 0; i < renewed.size(); ++i) {
    EXPECT_NEAR(static_cast<double>(renewed[i].when.count()), 3e9 * static_cast<double>(i + 1),
                5e7);
    EXPECT_GT(renewed[i].left, 9s - kDrift - 20ms);
  }
  for (const auto& [when, held] : fixture.a.use().held) ASSERT_TRUE(held) << when.count();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_EQ(fixture.executed.back().verb, "release");  // No renewal follows the release.
  EXPECT_EQ(fixture.executed_count("extend", kA), 8u);
  EXPECT_TRUE(has_subsequence(fixture.a.event_kinds(), {Kind::acquired, Kind::renewal_sent,
                                                        Kind::validity_checked, Kind::renewed}));
}

TEST(Watchdog, LeaseDestroyedDuringRenewalExpiresByTtl) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 3100ms);
  plan.release = false;
  fixture.start_client(fixture.a, plan);
  fixture.at(2900ms, [&] { fixture.world.delay(kA, kN1, Direction::to_client, 200ms); });
  fixture.run(10s);
  const std::string token = fixture.a.all(Kind::acquired).at(0).token;
  EXPECT_EQ(fixture.executed_count("extend", kA), 1u);
  EXPECT_EQ(fixture.executed_count("release", kA), 0u);
  EXPECT_TRUE(fixture.holds(kN1, token));
  fixture.run(13s);
  EXPECT_FALSE(fixture.holds(kN1, token));
}

TEST(Watchdog, EmitsValidityChangesFromFailedRounds) {
  LockFixture fixture(3);
  fixture.start_client(fixture.a, plan_for(true, 8s));
  const auto refuse = [&](history::NodeId node) {
    fixture.world.partition(kA, node, Direction::both, PartitionMode::refuse);
  };
  fixture.at(2s, [&] {
    refuse(kN2);
    refuse(kN3);
  });
  fixture.at(3500ms, [&] {  // Only n1 confirmed the renewal at 3 s.
    fixture.world.heal(kA, kN2);
    refuse(kN1);
  });
  fixture.at(4500ms, [&] {  // Only n2 confirmed the retry. With n1, that is a quorum.
    fixture.world.heal(kA, kN1);
    fixture.world.heal(kA, kN3);
  });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::renewal_failed), 2u);
  const auto moved = fixture.a.all(Kind::valid_until_moved);
  const auto between = std::find_if(moved.begin(), moved.end(), [](const SeenEvent& one) {
    return one.when > 3500ms && one.when < 4s;
  });
  ASSERT_NE(between, moved.end());
  EXPECT_NEAR(static_cast<double>((between->when + between->left).count()), 12e9 - 92e6, 2e6);
}

TEST(Watchdog, ReportsExpiryWithRenewalsDisabled) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(false, 25s);
  plan.abort_on_loss = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  const auto acquired = fixture.a.all(Kind::acquired).at(0);
  const auto lost = fixture.a.all(Kind::lost).at(0);
  EXPECT_EQ(lost.loss, LossReason::expired);
  EXPECT_EQ(lost.when, acquired.when + acquired.left);
  EXPECT_EQ(fixture.a.use().left_at, lost.when);
  EXPECT_EQ(fixture.executed_count("extend", kA), 0u);
  EXPECT_EQ(fixture.a.count(Kind::lost), 1u);
}

TEST(Watchdog, ReportsShortenedValidityOnTime) {
  LockFixture fixture(3);
  UsePlan plan = plan_for(true, 25s);
  plan.options.request_timeout = 4s;  // The renewal at 6 s waits until 10 s.
  fixture.start_client(fixture.a, plan);
  const auto silence = [&](history::NodeId node) {
    fixture.world.partition(kA, node, Direction::both, PartitionMode::buffer);
  };
  fixture.at(2s, [&] { silence(kN3); });  // n3 stays confirmed until 9 s, and n1 and n2 until 12 s.
  fixture.at(5s, [&] {
    silence(kN2);
    fixture.world.server(kN1).flush();
  });
  fixture.run();
  const auto acquired = fixture.a.all(Kind::acquired).at(0);
  const auto lost = fixture.a.all(Kind::lost).at(0);
  EXPECT_EQ(lost.loss, LossReason::expired);
  EXPECT_EQ(lost.when, acquired.when + acquired.left);
}

TEST(Watchdog, ExpiredLeaseIsNeverHeldAgain) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(false, 12s);
  plan.check_held = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  bool was_lost = false;
  for (const auto& [when, held] : fixture.a.use().held) {
    EXPECT_EQ(held, when < 9s - kDrift);
    was_lost = was_lost || !held;
  }
  EXPECT_TRUE(was_lost);
}

TEST(Watchdog, ReportsLossImmediatelyAfterLongPause) {
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    LockFixture fixture(1, 0, seed);
    UsePlan plan = plan_for(true, 30s);
    plan.abort_on_loss = true;
    fixture.start_client(fixture.a, plan);
    fixture.at(1s, [&] { fixture.world.process(kA).pause(std::nullopt); });
    fixture.at(16s, [&] { fixture.world.process(kA).resume(std::nullopt); });
    fixture.run();
    ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
    EXPECT_EQ(fixture.a.all(Kind::lost)[0].when, 16s);
    EXPECT_EQ(fixture.a.use().left_at, 16s);
    EXPECT_EQ(fixture.executed_count("extend", kA), 0u);
    EXPECT_NE(fixture.a.use().released, ReleaseOutcome::released);
  }
}

TEST(Watchdog, RenewsAfterShortPause) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 30s));
  fixture.at(1s, [&] { fixture.world.process(kA).pause(std::nullopt); });
  fixture.at(8s, [&] { fixture.world.process(kA).resume(std::nullopt); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
}

TEST(Watchdog, OwnerDetectsExpiryWhileWatchdogIsPaused) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 30s);
  plan.abort_on_loss = true;
  fixture.start_client(fixture.a, plan);
  fixture.at(1s, [&] { fixture.world.process(kA).pause(ThreadRole::watchdog); });
  fixture.run(20s);
  ASSERT_TRUE(fixture.a.use().left_at.has_value());
  EXPECT_LT(*fixture.a.use().left_at, 9s);
  EXPECT_EQ(fixture.a.all(Kind::lost).at(0).loss, LossReason::expired);
}

TEST(Watchdog, KeepsTheLockWhileTheWorkerAloneIsPaused) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 5s));
  fixture.at(1s, [&] { fixture.world.process(kA).pause(ThreadRole::caller); });
  fixture.at(31s, [&] { fixture.world.process(kA).resume(ThreadRole::caller); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::renewed), 10u);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
}

TEST(Watchdog, RetriesTransientFailures) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 20s));
  fixture.at(2s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::refuse); });
  fixture.at(6s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run();
  EXPECT_GE(fixture.a.count(Kind::renewal_failed), 2u);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
}

TEST(Watchdog, ReportsExpiryWhileRenewalHangs) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 30s);
  plan.abort_on_loss = true;
  plan.options.request_timeout = 4s;  // The last renewal is still pending at the expiry.
  fixture.start_client(fixture.a, plan);
  fixture.at(2s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::buffer); });
  fixture.run(20s);
  const auto acquired = fixture.a.all(Kind::acquired).at(0);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].when, acquired.when + acquired.left);
  EXPECT_GT(fixture.a.count(Kind::renewal_sent), 0u);
}

TEST(Watchdog, LateConfirmationExtendsValidLease) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 30s);
  plan.check_held = true;
  fixture.start_client(fixture.a, plan);
  // Hold back the replies to all renewals between 6 s and 10 s.
  fixture.at(5500ms, [&] {
    fixture.world.partition(kA, kN1, Direction::to_client, PartitionMode::buffer);
  });
  fixture.at(10s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  ASSERT_GE(fixture.a.count(Kind::valid_until_moved), 1u);
  for (const auto& [when, held] : fixture.a.use().held) ASSERT_TRUE(held) << when.count();
}

TEST(Watchdog, ConfirmationAfterExpiryTriggersRelease) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 100s);
  plan.check_held = true;
  fixture.start_client(fixture.a, plan);
  fixture.at(5500ms, [&] {
    fixture.world.partition(kA, kN1, Direction::to_client, PartitionMode::buffer);
  });
  fixture.at(13s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run(14s);
  EXPECT_EQ(fixture.a.all(Kind::lost).at(0).loss, LossReason::expired);
  EXPECT_GE(fixture.executed_count("extend", kA), 2u);  // The server did extend the key.
  ASSERT_GE(fixture.executed_count("release", kA), 1u);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired)[0].token), 0u);
  for (const auto& [when, held] : fixture.a.use().held) EXPECT_EQ(held, when < 12s - kDrift);
}

TEST(Watchdog, TheLockIsStolenWhenItsOnlyNodeHoldsAnotherToken) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 30s));
  fixture.at(2s, [&] { fixture.set_key(kN1, "thief:1"); });
  fixture.run();
  const auto lost = fixture.a.all(Kind::lost).at(0);
  EXPECT_EQ(lost.loss, LossReason::stolen);
  EXPECT_LT(lost.when, 3100ms);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::not_owner);
  EXPECT_TRUE(fixture.holds(kN1, "thief:1"));
  EXPECT_EQ(fixture.executed_count("extend", kA), 1u);  // No renewal follows the loss.
}

TEST(Watchdog, TheLockIsLostWhenItsOnlyNodeHasForgottenIt) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 30s));
  fixture.at(2s, [&] { fixture.world.server(kN1).flush(); });
  fixture.run();
  EXPECT_EQ(fixture.a.all(Kind::lost).at(0).loss, LossReason::quorum_lost);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::already_expired);
}

TEST(Watchdog, GivesTheLockUpAfterMaxHold) {
  LockFixture fixture(1);
  UsePlan plan = plan_for(true, 60s);
  plan.abort_on_loss = true;
  plan.options.max_hold = 20s;
  plan.release = false;
  fixture.start_client(fixture.a, plan);
  UsePlan rival = plan_for(false, 1s);
  rival.start = 1s;
  rival.options.wait = 60s;
  fixture.start_client(fixture.b, rival);
  fixture.run();
  const auto lost = fixture.a.all(Kind::lost).at(0);
  EXPECT_EQ(lost.loss, LossReason::max_hold);
  EXPECT_NEAR(static_cast<double>(lost.when.count()), 20e9, 5e7);
  EXPECT_EQ(fixture.a.count(Kind::renewed), 6u);
  ASSERT_TRUE(fixture.b.use().ok());  // B acquires when the last renewal expires.
  EXPECT_LT(fixture.b.use().acquired_at, 18s + 9s + 400ms);
}

// Guards against a bug like https://github.com/samcook/RedLock.net/issues/97.
TEST(Watchdog, RenewsLockAcquiredOnRetry) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(false, 2s));
  UsePlan waits = plan_for(true, 25s);
  waits.start = 1s;
  waits.options.wait = 10s;
  fixture.start_client(fixture.b, waits);
  fixture.run();
  EXPECT_GT(fixture.b.count(Kind::attempt_sent), 1u);
  EXPECT_EQ(fixture.b.count(Kind::renewed), 8u);
  EXPECT_EQ(fixture.b.use().released, ReleaseOutcome::released);
}

TEST(Watchdog, RenewsWithEmptyScriptCache) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_for(true, 10s));
  fixture.run();
  std::size_t renewals = 0;
  for (const auto& one : fixture.executed) {
    if (one.verb == "extend") ++renewals;
  }
  EXPECT_EQ(renewals, 3u);  // At 3, 6 and 9 s.
  EXPECT_EQ(fixture.a.count(Kind::renewal_failed), 0u);
}

Task<void> hold_many(Env& env, LockFixture& fixture, Client& client, int count) {
  AsyncClient locks(env, fixture.endpoints(), client);
  FullLockOptions options;
  options.ttl = 30s;
  const std::stop_token never;
  std::vector<std::shared_ptr<Lease>> leases;
  for (int i = 0; i < count; ++i) {
    std::string key = "job/" + std::to_string(i);
    AcquireResult result = co_await locks.acquire(std::move(key), options, never);
    leases.push_back(std::move(result.lease));
  }
  const Instant end = env.now() + 60s;
  co_await Sleep(env, end);
}

// With EVALSHA, every NOSCRIPT would arrive after the timeout, so the script would never be loaded.
TEST(Watchdog, KeepsLeaseWhenLatencyExceedsRequestTimeout) {
  for (const std::size_t nodes : {std::size_t{1}, std::size_t{3}}) {
    LockFixture fixture(nodes);
    fixture.at(500ms, [&] {
      for (const history::NodeId node : {kN1, kN2, kN3}) {
        if (node < kN1 + nodes) fixture.world.delay(kA, node, Direction::both, 150ms);
      }
    });
    fixture.start_client(fixture.a, plan_for(true, 25s));
    fixture.run();
    EXPECT_EQ(fixture.a.count(Kind::lost), 0u) << nodes;
  }
}

// Returns the renewals that `count` leases send in the 3 s after a reconnect over a slower link.
std::vector<SeenEvent> renewals_after_reconnect(LockFixture& fixture, int count, Duration latency) {
  fixture.world.process(kA).start(
      [&](Env& env) { return hold_many(env, fixture, fixture.a, count); });
  fixture.at(5s, [&] {
    fixture.world.delay(kA, kN1, Direction::both, latency);
    fixture.world.reset_connections(kA, kN1);
  });
  fixture.run(8s);
  return fixture.a.all(Kind::renewal_sent);
}

TEST(Watchdog, RenewsTheOldestLeasesFirstAndDoublesItsRateAfterReconnect) {
  LockFixture fixture(1);
  const auto renewals = renewals_after_reconnect(fixture, 64 + 128 + 256 + 512, 100ms);
  std::map<std::string, std::int64_t> round_trip_of;
  std::map<std::int64_t, int> counts;
  for (const SeenEvent& sent : renewals) {
    round_trip_of[sent.token] = (sent.when - renewals[0].when) / 200ms;
    ++counts[round_trip_of[sent.token]];
  }
  // The first renewals are sent at the break, and so also wait for the new connection.
  EXPECT_EQ(counts, (std::map<std::int64_t, int>{{0, 64}, {2, 128}, {3, 256}, {4, 512}}));

  std::vector<std::int64_t> by_age;
  for (const SeenEvent& grant : fixture.a.all(Kind::acquired))
    by_age.push_back(round_trip_of[grant.token]);
  std::erase(by_age, 0);  // The first window is not sorted.
  EXPECT_TRUE(std::ranges::is_sorted(by_age));
}

TEST(Watchdog, RenewalAfterReconnectKeepsTheSchedule) {
  LockFixture fixture(1);
  EXPECT_EQ(renewals_after_reconnect(fixture, 1, 0ms).size(), 1U);
  fixture.run(12s);
  EXPECT_EQ(fixture.a.all(Kind::renewal_sent).back().when / 1s, 10);
}

TEST(Watchdog, SlowRepliesLimitTheRenewalsAfterReconnectButLoseNoLease) {
  LockFixture fixture(1);
  EXPECT_LE(renewals_after_reconnect(fixture, 3000, 400ms).size(), 4U * 64);
  fixture.run(40s);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
}

TEST(Crash, SendsNothingAfterCrashAtAnyFailpoint) {
  for (Failpoint point : {Failpoint::acquire_sent, Failpoint::quorum_counted, Failpoint::acquired,
                          Failpoint::before_renew, Failpoint::renewed, Failpoint::before_release,
                          Failpoint::released}) {
    LockFixture fixture(5);
    Duration died{-1};
    fixture.on_failpoint(kA, point, 1, [&] {
      died = fixture.now();
      return FailpointAction::crash;
    });
    UsePlan plan = plan_for(true, 7s);
    plan.warm = true;
    plan.start = 1s;
    fixture.start_client(fixture.a, plan);
    fixture.run();
    ASSERT_GE(died, 0s) << static_cast<int>(point);
    for (const auto& one : fixture.executed) EXPECT_LT(one.when, died + 20ms) << one.verb;
    EXPECT_TRUE(fixture.a.uses.empty() || !fixture.a.use().released) << static_cast<int>(point);
    if (point == Failpoint::acquire_sent) {
      // The commands were submitted before the crash.
      EXPECT_EQ(fixture.executed_count("acquire", kA), 5u);
    }
    if (point == Failpoint::before_release) {
      EXPECT_EQ(fixture.executed_count("release", kA), 0u);
      EXPECT_EQ(fixture.a.count(Kind::release_called), 1u);
    }
    if (point == Failpoint::acquired) {
      EXPECT_EQ(fixture.a.count(Kind::acquired), 0u);
    }
  }
}

TEST(Pause, WatchdogStartsBeforeAcquireReturns) {
  LockFixture fixture(1);
  fixture.pause_at(kA, Failpoint::acquired, 1, 15s);
  fixture.start_client(fixture.a, plan_for(true, 1s));
  fixture.run();
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_TRUE(
      has_subsequence(fixture.a.event_kinds(), {Kind::acquired, Kind::lost, Kind::release_called}));
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::already_expired);

  LockFixture other(1);
  other.on_failpoint(kA, Failpoint::acquired, 1, [&] {
    other.world.process(kA).pause(ThreadRole::caller);
    return FailpointAction::proceed;
  });
  other.at(20s, [&] { other.world.process(kA).resume(ThreadRole::caller); });
  other.start_client(other.a, plan_for(true, 1s));
  other.run();
  EXPECT_EQ(other.a.use().released, ReleaseOutcome::released);
}

}  // namespace
}  // namespace holdfast::test
