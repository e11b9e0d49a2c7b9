// Tests acquire_all() on a single instance with WAIT.
#include <gtest/gtest.h>

#include <holdfast/acquire_all.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

FullLockOptions confirmed_options() {
  FullLockOptions options;
  options.ttl = 9s;
  options.request_timeout = 500ms;
  options.wait = 60s;
  options.replicas = 1;
  return options;
}

struct ConfirmedSet {
  FullLockOptions options = confirmed_options();
  Duration start = 0s;
  Duration work = 1s;
  AcquireAllResult result = {};
  Duration acquired_at{};
  bool held_at_the_end = false;
  std::optional<ReleaseOutcome> released = {};
};

Task<void> take_set(Env& env, LockFixture& fixture, Client& client, ConfirmedSet& set) {
  AsyncClient locks(env, fixture.endpoints(), client, set.options);
  const Instant start = env.now() + set.start;
  co_await Sleep(env, start);
  const std::vector<std::string> keys = {"x", kLock, "y"};
  const std::stop_token never;
  set.result = co_await acquire_all(locks, keys, set.options, never);
  set.acquired_at = fixture.now();
  if (set.result.leases) {
    const Instant end = env.now() + set.work;
    co_await Sleep(env, end);
    set.held_at_the_end = set.result.leases->held();
    set.released = co_await set.result.leases->release();
    set.result.leases = nullptr;
  }
  const Instant later = env.now() + 2s;
  co_await Sleep(env, later);
}

void start_set(LockFixture& fixture, history::ActorId actor, Client& client, ConfirmedSet& set) {
  fixture.world.process(actor).start(
      [&fixture, &client, &set](Env& env) { return take_set(env, fixture, client, set); });
}

bool has_key(LockFixture& fixture, history::NodeId node, const Client& client) {
  for (const auto& sent : client.all(Kind::attempt_sent)) {
    if (fixture.holds(node, sent.token)) return true;
  }
  return false;
}

TEST(AcquireAllReplicated, ReplicatesAndRenewsEveryKey) {
  LockFixture fixture(1, 1);
  ConfirmedSet set;
  set.work = 20s;
  start_set(fixture, kA, fixture.a, set);
  fixture.run(1s);
  EXPECT_EQ(set.result.outcome, AcquireOutcome::acquired) << set.result.text;
  EXPECT_TRUE(has_key(fixture, kN2, fixture.a));
  fixture.run();
  EXPECT_TRUE(set.held_at_the_end);
  // Every 3 s. Moving to an exclusive connection must not cause an extra renewal.
  EXPECT_EQ(fixture.a.count(Kind::renewed), 3u * 6u);
  EXPECT_EQ(fixture.a.count(Kind::renewal_failed), 0u);
  EXPECT_EQ(set.released, ReleaseOutcome::released);
}

TEST(AcquireAllReplicated, HoldsNoKeyWhileWaiting) {
  LockFixture fixture(1, 1);
  fixture.set_key(kN1, "other-owner:1");
  ConfirmedSet set;
  start_set(fixture, kA, fixture.a, set);
  fixture.at(10s, [&fixture] { fixture.world.server(kN1).flush(); });
  fixture.run(9s);
  EXPECT_EQ(fixture.a.count(Kind::renewal_sent), 0u);
  EXPECT_EQ(fixture.a.count(Kind::release_sent), 0u);
  fixture.run();
  EXPECT_EQ(set.result.outcome, AcquireOutcome::acquired) << set.result.text;
  EXPECT_EQ(set.released, ReleaseOutcome::released);
}

TEST(AcquireAllReplicated, FailsAndCleansUpWithoutReplicaAck) {
  LockFixture fixture(1, 1);
  fixture.link(kN2).hold_stream(true);
  ConfirmedSet set;
  set.options.wait = 0s;
  start_set(fixture, kA, fixture.a, set);
  fixture.run(3s);
  EXPECT_EQ(set.result.outcome, AcquireOutcome::no_replica_ack);
  EXPECT_EQ(set.result.text,
            "n1: 0 of 1 replicas confirmed in time; restore them, or lower "
            "the option `replicas`");
  EXPECT_LE(set.acquired_at, 500ms);
  EXPECT_FALSE(has_key(fixture, kN1, fixture.a));
}

// The replica is promoted without the keys. Only without WAIT do both clients hold the locks.
TEST(AcquireAllReplicated, WaitPreventsOverlapAfterLossyFailover) {
  for (const int replicas : {1, 0}) {
    LockFixture fixture(1, 1);
    fixture.link(kN2).hold_stream(true);
    ConfirmedSet first, second;
    first.options.wait = 0s;
    first.options.replicas = replicas;
    first.options.watchdog = false;  // A renewal would detect the loss.
    first.work = 5s;
    second.options.replicas = 0;  // No replica remains after the failover.
    second.start = 2s;
    start_set(fixture, kA, fixture.a, first);
    start_set(fixture, kB, fixture.b, second);
    fixture.at(1s, [&fixture] {
      fixture.world.server(kN1).crash(sim::CrashKind::kill);
      fixture.world.server(kN2).promote();
      fixture.world.redirect(kN1, kN2);
    });
    fixture.run();
    EXPECT_EQ(second.result.outcome, AcquireOutcome::acquired) << second.result.text;
    EXPECT_LT(second.acquired_at, 3s);
    const auto expected = replicas > 0 ? AcquireOutcome::no_replica_ack : AcquireOutcome::acquired;
    EXPECT_EQ(first.result.outcome, expected) << first.result.text;
    EXPECT_EQ(first.held_at_the_end, replicas == 0);  // Sampled at 5 s, after B acquired.
  }
}

}  // namespace
}  // namespace holdfast::test
