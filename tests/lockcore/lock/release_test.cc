// Tests Lease::release().
#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan plan_of(Duration work) {
  UsePlan plan;
  plan.options.ttl = 10s;
  plan.options.watchdog = false;
  plan.options.request_timeout = 250ms;
  plan.work = work;
  return plan;
}

TEST(Release, DeletesKey) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_TRUE(fixture.executed.back().changed);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);  // A release does not emit a loss.
}

// Guards against a bug like https://github.com/mike-marcacci/node-redlock/issues/131.
// Guards against a bug like https://github.com/spring-projects/spring-integration/issues/2661.
TEST(Release, ReportsExpiredLease) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(12s));
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::already_expired);
}

TEST(Release, DeletesKeyButReportsExpiryWithinDriftAllowance) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a,
                       plan_of(9950ms));  // The lease ends at 9.898 s and the key expires at 10 s.
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::already_expired);
  EXPECT_TRUE(fixture.executed.back().changed);
}

TEST(Release, RetriesEndSoonAfterTheirClient) {
  for (const Duration linger : {0s, 60s}) {
    LockFixture fixture(1);
    UsePlan plan{.work = 100ms, .linger = linger};
    plan.options.ttl = 45s;
    fixture.start_client(fixture.a, plan);
    fixture.at(50ms, [&fixture] {
      fixture.world.partition(kA, kN1, Direction::both, PartitionMode::refuse);
    });
    fixture.at(15s, [&fixture] { fixture.world.heal(kA, kN1); });
    fixture.run();
    EXPECT_EQ(fixture.executed_count("release", kA), linger == 0s ? 0u : 1u);
  }
}

// If the client closed the connection, Redis would discard the release queued behind WAIT.
TEST(Release, CleanupBehindWaitSurvivesLongPartition) {
  LockFixture fixture(1, 1);
  UsePlan plan = plan_of(100ms);
  plan.options.ttl = 2s;
  plan.options.replicas = 1;
  plan.times = 2;
  plan.pause = 1s;  // The second acquire reuses the connection.
  plan.linger = 1min;
  fixture.start_client(fixture.a, plan);
  fixture.at(500ms, [&fixture] {
    fixture.world.partition(kA, 1, Direction::both, PartitionMode::buffer);
  });
  fixture.at(10s, [&fixture] { fixture.world.heal(kA, 1); });
  fixture.run(10500ms);
  EXPECT_EQ(fixture.a.use(1).outcome(), AcquireOutcome::unreachable);
  EXPECT_EQ(fixture.executed.back().verb, "release");
  EXPECT_TRUE(fixture.executed.back().changed);
  EXPECT_GE(fixture.executed.back().when, 10s);
}

TEST(Release, NeverTouchesTheKeyOfAnotherOwner) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(15s));
  UsePlan rival = plan_of(20s);
  rival.start = 11s;
  fixture.start_client(fixture.b, rival);
  fixture.run(20s);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::not_owner);
  EXPECT_EQ(fixture.nodes_holding(fixture.b.all(Kind::acquired).at(0).token), 1u);
}

TEST(Release, PauseBeforeSendingReturnsNotOwner) {
  LockFixture fixture(1);
  fixture.pause_at(kA, Failpoint::before_release, 1, 10s);
  fixture.start_client(fixture.a, plan_of(5s));
  UsePlan rival = plan_of(20s);
  rival.start = 11s;
  fixture.start_client(fixture.b, rival);
  fixture.run(40s);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::not_owner);
  const auto called = fixture.a.all(Kind::release_called).at(0);
  const auto sent = fixture.a.all(Kind::release_sent).at(0);
  EXPECT_GE(sent.when - called.when, 10s);
  EXPECT_EQ(fixture.b.use().outcome(), AcquireOutcome::acquired);
}

TEST(Release, TimeoutReturnsUnknown) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.at(1s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::buffer); });
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::unknown);
  EXPECT_EQ(fixture.a.use().released_at - fixture.a.use().release_called_at, 250ms);
}

// The second attempt uses EVALSHA. The NOSCRIPT reply from n1 arrives after the release.
TEST(Release, AcquireIsNotResentAfterRelease) {
  LockFixture fixture(3);
  UsePlan plan = plan_of(60ms);
  plan.start = 500ms;
  plan.options.wait = 10s;
  plan.options.retry = 1s;
  plan.options.retry_jitter = 0.0;
  plan.warm = true;
  fixture.occupy(kN2);
  fixture.occupy(kN3);
  fixture.start_client(fixture.a, plan);
  fixture.at(1s, [&] {
    fixture.world.server(kN2).flush();
    fixture.world.server(kN3).flush();
    fixture.world.partition(kA, kN1, Direction::to_client, PartitionMode::buffer);
  });
  fixture.at(1600ms, [&] { fixture.world.heal(kA, kN1); });
  fixture.run(3s);
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_LT(fixture.a.use().released_at, 1600ms);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired).at(0).token), 0u);
}

TEST(Release, IsExecutedLaterWhenItsConnectionComesBack) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.at(1s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::buffer); });
  fixture.at(4s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run(5s);
  EXPECT_EQ(fixture.executed_count("release", kA), 1u);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired).at(0).token), 0u);
}

TEST(Release, MissingKeyOnRetryIsAmbiguous) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.at(1s, [&] { fixture.world.drop_replies(kA, kN1, 1, true); });
  fixture.run();
  // The request whose reply was lost may already have deleted the key.
  EXPECT_GE(fixture.executed_count("release", kA), 1u);
  EXPECT_NE(fixture.a.use().released, ReleaseOutcome::not_owner);
  EXPECT_NE(fixture.a.use().released, ReleaseOutcome::already_expired);
}

// The first request deletes the key at 2 s, but its reply is lost. The retry at 2.125 s finds the
// next owner's key.
TEST(Release, ForeignKeyOnRetryIsUnknown) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.at(1s, [&] { fixture.world.drop_replies(kA, kN1, 1, true); });
  fixture.at(2050ms, [&] { fixture.occupy(kN1); });
  fixture.run();
  EXPECT_EQ(fixture.executed_count("release", kA), 2u);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::unknown);
  EXPECT_LT(fixture.a.use().released_at, 2200ms);  // Returned on the reply, before the timeout.
  EXPECT_TRUE(fixture.holds(kN1, "other-owner:1"));
}

TEST(Release, MissingKeyDuringValidLeaseIsALoss) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2s));
  fixture.at(1s, [&] { fixture.world.server(kN1).flush(); });
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::lost);
}

TEST(Release, WaitsForMinHold) {
  LockFixture fixture(1);
  UsePlan plan = plan_of(1s);
  plan.options.min_hold = 4s;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_GE(fixture.a.use().released_at, fixture.a.use().acquired_at + 4s);
  EXPECT_LT(fixture.a.use().release_called_at, 1100ms);
}

Task<void> release_twice(Env& env, LockFixture& fixture, std::vector<ReleaseOutcome>& outcomes) {
  AsyncClient locks(env, fixture.endpoints(), fixture.a);
  const std::string key = kLock;
  const FullLockOptions options;
  const std::stop_token never;
  AcquireResult result = co_await locks.acquire(key, options, never);
  for (int time = 0; time < 2; ++time) {
    const ReleaseOutcome outcome = co_await result.lease->release();
    outcomes.push_back(outcome);
  }
  EXPECT_EQ(result.lease->loss(), LossReason::released);
  EXPECT_FALSE(result.lease->lost().stop_requested());
  EXPECT_FALSE(result.lease->held());
}

TEST(Release, IsIdempotent) {
  LockFixture fixture(1);
  std::vector<ReleaseOutcome> outcomes;
  fixture.world.process(kA).start([&](Env& env) { return release_twice(env, fixture, outcomes); });
  fixture.run();
  EXPECT_EQ(outcomes,
            (std::vector<ReleaseOutcome>{ReleaseOutcome::released, ReleaseOutcome::released}));
  EXPECT_EQ(fixture.executed_count("release", kA), 1u);
}

TEST(Release, DestroyingLeaseSendsNothingAndStopsRenewals) {
  LockFixture fixture(1);
  UsePlan plan = plan_of(1s);
  plan.options.watchdog = true;
  plan.release = false;  // Destroy the Lease instead.
  fixture.start_client(fixture.a, plan);
  fixture.run();
  EXPECT_EQ(fixture.executed.size(), 1u);
}

}  // namespace
}  // namespace holdfast::test
