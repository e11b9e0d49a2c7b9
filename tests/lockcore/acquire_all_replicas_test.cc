// Several locks at once of one instance, with replicas that confirm them.
#include <gtest/gtest.h>

#include <holdfast/acquire_all.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

LockOptions confirmed_options() {
  LockOptions options;
  options.ttl = 9s;
  options.request_timeout = 500ms;
  options.wait = 60s;
  options.replicas = 1;
  return options;
}

struct ConfirmedSet {
  LockOptions options = confirmed_options();
  Duration start = 0s;
  Duration work = 1s;
  AcquireAllResult result = {};
  Duration acquired_at{};
  bool held_at_the_end = false;
  std::optional<ReleaseOutcome> released = {};
};

Task<void> take_set(Env& env, LockLab& lab, Client& client, ConfirmedSet& set) {
  LockClient locks(env, lab.endpoints(), client);
  const Instant start = env.now() + set.start;
  co_await Sleep(env, start);
  const std::vector<std::string> keys = {"x", kLock, "y"};
  const std::stop_token never;
  set.result = co_await acquire_all(locks, keys, set.options, never);
  set.acquired_at = lab.now();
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

void play_set(LockLab& lab, history::ActorId actor, Client& client, ConfirmedSet& set) {
  lab.world.process(actor).start(
      [&lab, &client, &set](Env& env) { return take_set(env, lab, client, set); });
}

bool has_key(LockLab& lab, history::NodeId node, const Client& client) {
  for (const auto& sent : client.all(Kind::attempt_sent)) {
    if (lab.holds(node, sent.token)) return true;
  }
  return false;
}

TEST(AcquireAllReplicated, TheReplicaHasThemAllAndEachIsRenewed) {
  LockLab lab(1, 1);
  ConfirmedSet set;
  set.work = 20s;
  play_set(lab, kA, lab.a, set);
  lab.run(1s);
  EXPECT_EQ(set.result.outcome, AcquireOutcome::acquired) << set.result.text;
  EXPECT_TRUE(has_key(lab, kN2, lab.a));
  lab.run();
  EXPECT_TRUE(set.held_at_the_end);
  EXPECT_EQ(lab.a.count(Kind::renewed), 3u * 6u);  // every 3 s, and none for a new connection
  EXPECT_EQ(lab.a.count(Kind::renewal_failed), 0u);
  EXPECT_EQ(set.released, ReleaseOutcome::released);
}

TEST(AcquireAllReplicated, NoneIsHeldWhileAnotherIsWaitedFor) {
  LockLab lab(1, 1);
  lab.set_key(kN1, "somebody-else:1");
  ConfirmedSet set;
  play_set(lab, kA, lab.a, set);
  lab.at(10s, [&lab] { lab.world.server(kN1).flush(); });
  lab.run(9s);
  EXPECT_EQ(lab.a.count(Kind::renewal_sent), 0u);
  EXPECT_EQ(lab.a.count(Kind::release_sent), 0u);
  lab.run();
  EXPECT_EQ(set.result.outcome, AcquireOutcome::acquired) << set.result.text;
  EXPECT_EQ(set.released, ReleaseOutcome::released);
}

TEST(AcquireAllReplicated, UnconfirmedTheyFailAtOnceAndLeaveNothing) {
  LockLab lab(1, 1);
  lab.world.server(kN2).hold_stream(true);
  ConfirmedSet set;
  set.options.wait = 0s;
  play_set(lab, kA, lab.a, set);
  lab.run(3s);
  EXPECT_EQ(set.result.outcome, AcquireOutcome::no_replica_ack);
  EXPECT_EQ(set.result.text, "n1: 0 of 1 replicas confirmed");
  EXPECT_LE(set.acquired_at, 500ms);
  EXPECT_FALSE(has_key(lab, kN1, lab.a));
}

// The replica takes over without the keys. Who had to wait for it was not let in; who had not is
// inside with another.
TEST(AcquireAllReplicated, AFailoverWithoutTheKeysLetsNoTwoIn) {
  for (const int replicas : {1, 0}) {
    LockLab lab(1, 1);
    lab.world.server(kN2).hold_stream(true);
    ConfirmedSet first, second;
    first.options.wait = 0s;
    first.options.replicas = replicas;
    first.options.watchdog = false;  // it would notice
    first.work = 5s;
    second.options.replicas = 0;  // nobody is left to confirm
    second.start = 2s;
    play_set(lab, kA, lab.a, first);
    play_set(lab, kB, lab.b, second);
    lab.at(1s, [&lab] {
      lab.world.server(kN1).crash(sim::CrashKind::kill);
      lab.world.server(kN2).promote();
      lab.world.redirect(kN1, kN2);
    });
    lab.run();
    EXPECT_EQ(second.result.outcome, AcquireOutcome::acquired) << second.result.text;
    EXPECT_LT(second.acquired_at, 3s);
    const auto expected = replicas > 0 ? AcquireOutcome::no_replica_ack : AcquireOutcome::acquired;
    EXPECT_EQ(first.result.outcome, expected) << first.result.text;
    EXPECT_EQ(first.held_at_the_end, replicas == 0);  // at 5 s, while the second was at work
  }
}

}  // namespace
}  // namespace holdfast::test
