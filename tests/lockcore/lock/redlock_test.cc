// Tests locks on several independent nodes.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan plan_of(bool watchdog, Duration work, Duration ttl = 10s) {
  UsePlan plan;
  plan.options.ttl = ttl;
  plan.options.watchdog = watchdog;
  plan.options.request_timeout = 250ms;
  plan.options.retry = 1s;
  plan.work = work;
  return plan;
}

TEST(Redlock, SetsKeyOnAllNodes) {
  LockFixture fixture(5);
  fixture.start_client(fixture.a, plan_of(false, 2s));
  fixture.run(1s);
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired).at(0).token), 5u);
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_EQ(fixture.executed_count("release", kA), 5u);
}

TEST(Redlock, FailedMinorityCausesNoDelay) {
  LockFixture fixture(5);
  fixture.world.partition(kA, 4, Direction::both, PartitionMode::refuse);
  fixture.world.server(5).pause();
  fixture.start_client(fixture.a, plan_of(false, 2s));
  fixture.at(20s, [&] { fixture.world.server(5).resume(); });
  fixture.run(19s);
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_LT(fixture.a.use().acquired_at, 50ms);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_LT(fixture.a.use().released_at - fixture.a.use().release_called_at, 50ms);
  // Once resumed, n5 executes the acquire and then the release.
  fixture.run(21s);
  std::vector<std::string> on_5;
  for (const auto& one : fixture.executed) {
    if (one.node == 5) on_5.push_back(one.verb);
  }
  EXPECT_EQ(on_5, (std::vector<std::string>{"acquire", "release"}));
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired).at(0).token), 0u);
}

TEST(Redlock, NodesThatPauseLaterDelayNoCall) {
  LockFixture fixture(5);
  UsePlan plan = plan_of(true, 0s);
  plan.times = 21;
  plan.pause = 100ms;
  fixture.start_client(fixture.a, plan);
  fixture.at(50ms, [&] {
    fixture.world.server(kN1).pause();
    fixture.world.server(kN4).pause();
  });
  fixture.run(5s);
  ASSERT_EQ(fixture.a.uses.size(), 21u);
  for (const Use& use : fixture.a.uses) {
    EXPECT_EQ(use.released, ReleaseOutcome::released);
    EXPECT_LT(use.released_at - use.called_at, 50ms);
  }
}

TEST(Redlock, ProbesUnresponsiveNodePeriodically) {
  LockFixture fixture(5);
  fixture.world.server(5).pause();
  UsePlan plan = plan_of(false, 10ms);
  plan.times = 1000;
  fixture.start_client(fixture.a, plan);
  fixture.at(5s, [&] { fixture.world.server(5).resume(); });
  fixture.run(60s);
  std::size_t before = 0;  // SETs sent to n5 while it was paused.
  std::size_t sets = 0;
  std::size_t releases = 0;
  for (const auto& one : fixture.executed) {
    if (one.node != 5) continue;
    if (one.verb == "release") ++releases;
    if (one.verb != "SET" && one.verb != "acquire") continue;
    ++sets;
    if (one.when < 5s + 1ms) ++before;
  }
  const std::size_t usual = fixture.executed_count("SET", kA) / 5;
  EXPECT_GT(usual, 900u);
  EXPECT_GT(before, 20u + 5s / 1s - 3u);  // About 20 until the first timeout, then one per second.
  EXPECT_LT(before, 20u + 5s / 1s + 6u);
  EXPECT_EQ(sets, releases);
  EXPECT_GT(sets, before + 400u);  // After it resumes, n5 receives every attempt.
  for (const Use& use : fixture.a.uses) EXPECT_EQ(use.released, ReleaseOutcome::released);
}

TEST(Redlock, UsesUnresponsiveNodesIfNeededForQuorum) {
  LockFixture fixture(3);
  UsePlan plan = plan_of(false, 10ms);
  plan.times = 2;
  plan.pause = 1ms;  // Lets the cleanup run before the second attempt.
  fixture.world.server(2).pause();
  fixture.world.server(3).pause();
  fixture.at(400ms, [&] { fixture.world.server(3).resume(); });
  fixture.start_client(fixture.a, plan);
  fixture.run(10s);
  EXPECT_EQ(fixture.a.use(0).outcome(), AcquireOutcome::unreachable);
  EXPECT_TRUE(fixture.a.use(1).ok()) << fixture.a.use(1).acquired->text;
}

TEST(Redlock, ReleaseIsNotRetriedForLongOnANodeThatNeverGotTheKey) {
  LockFixture fixture(3);
  fixture.world.partition(kA, kN3, Direction::both, PartitionMode::refuse);
  fixture.at(5s, [&fixture] { fixture.world.heal(kA, kN3); });
  UsePlan plan{.work = 100ms};
  plan.options.durable_nodes = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_EQ(fixture.executed_count("release", kA), 2u);
}

TEST(Redlock, CleanupIncludesNodesThatDidNotReply) {
  LockFixture fixture(5);
  for (history::NodeId node : {kN1, kN2, kN3}) fixture.occupy(node);
  fixture.world.server(5).pause();
  fixture.start_client(fixture.a, plan_of(false, 2s));
  fixture.at(1s, [&] { fixture.world.server(5).resume(); });
  fixture.run(3s);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::taken);
  EXPECT_LT(fixture.a.use().acquired_at, 50ms);
  const std::string token = fixture.a.all(Kind::attempt_sent).at(0).token;
  EXPECT_EQ(fixture.executed_count("release", kA), 5u);
  EXPECT_EQ(fixture.nodes_holding(token), 0u);
}

TEST(Redlock, PausedMajorityIsUnreachable) {
  LockFixture fixture(5);
  for (history::NodeId node : {kN3, kN4, kN5}) fixture.world.server(node).pause();
  fixture.start_client(fixture.a, plan_of(false, 2s));
  fixture.run(3s);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::unreachable);
  EXPECT_EQ(fixture.a.use().acquired_at, 250ms);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::attempt_sent).at(0).token), 0u);
}

// Guards against a bug like https://github.com/redisson/redisson/issues/2172.
TEST(Redlock, ContendersAcquireInTurnDespiteSplitVotes) {
  std::size_t split = 0;
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    LockFixture fixture(4, 0, seed);
    UsePlan plan = plan_of(false, 2s);
    plan.options.wait = 60s;
    plan.options.retry = 200ms;
    fixture.start_client(fixture.a, plan);
    fixture.start_client(fixture.b, plan);
    fixture.run();
    ASSERT_TRUE(fixture.a.use().ok());
    ASSERT_TRUE(fixture.b.use().ok());
    const Use& first = fixture.a.use().acquired_at < fixture.b.use().acquired_at ? fixture.a.use()
                                                                                 : fixture.b.use();
    const Use& second = &first == &fixture.a.use() ? fixture.b.use() : fixture.a.use();
    EXPECT_GE(second.acquired_at, first.release_called_at);
    const bool both_retried =
        fixture.a.count(Kind::attempt_sent) > 1 && fixture.b.count(Kind::attempt_sent) > 1;
    if (both_retried) ++split;
  }
  EXPECT_GT(split, 0u);  // Some seeds must produce a split vote.
}

// A acquires through n1-n3, and n1 later loses its data. n4 and n5 either grant late or are taken.
LockFixture& late_yes(LockFixture& fixture, bool late_nodes_answer) {
  for (history::NodeId node : {kN4, kN5}) {
    if (late_nodes_answer) {
      fixture.at(900ms,
                 [&fixture, node] { fixture.world.delay(kA, node, Direction::to_client, 400ms); });
      fixture.at(1500ms,
                 [&fixture, node] { fixture.world.delay(kA, node, Direction::to_client, 0s); });
    } else {
      fixture.occupy(node);
    }
  }
  UsePlan plan = plan_of(true, 30s);
  plan.warm = true;
  plan.start = 1s;
  fixture.start_client(fixture.a, plan);
  fixture.at(2s, [&fixture] {
    fixture.world.server(1).crash(sim::CrashKind::kill);
    fixture.world.server(1).restart(sim::Persistence::none);
  });
  fixture.run(20s);
  return fixture;
}

TEST(Redlock, LateGrantCountsTowardQuorum) {
  LockFixture fixture(5);
  late_yes(fixture, true);
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_LT(fixture.a.use().acquired_at, 1050ms);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_GE(fixture.a.count(Kind::renewed), 4u);
}

TEST(Redlock, BareQuorumIsLostWithOneNode) {
  LockFixture fixture(5);
  late_yes(fixture, false);
  ASSERT_TRUE(fixture.a.use().ok());
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

TEST(Redlock, MissingKeyRevokesEarlierConfirmation) {
  LockFixture fixture(5);
  // n4 and n5 never reply. When n1 loses the key, only two confirmations remain.
  for (history::NodeId node : {kN4, kN5})
    fixture.world.partition(kA, node, Direction::both, PartitionMode::buffer);
  fixture.start_client(fixture.a, plan_of(true, 30s));
  fixture.at(2s, [&] { fixture.world.server(1).flush(); });
  fixture.run(20s);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
  EXPECT_LT(fixture.a.all(Kind::lost)[0].when, 3500ms);
}

TEST(Redlock, SurvivesKeyLossOnMinority) {
  LockFixture fixture(5);
  fixture.start_client(fixture.a, plan_of(true, 30s));
  for (history::NodeId node : {kN1, kN2})
    fixture.at(2s, [&fixture, node] { fixture.world.server(node).flush(); });
  fixture.run(20s);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_GE(fixture.a.count(Kind::renewed), 5u);
}

TEST(Redlock, IsStolenWhenAnotherTokenIsOnTooManyNodes) {
  LockFixture fixture(5);
  fixture.start_client(fixture.a, plan_of(true, 30s));
  fixture.at(2s, [&] {
    for (history::NodeId node : {kN1, kN2, kN3}) fixture.set_key(node, "thief:1");
  });
  fixture.run(20s);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::stolen);
}

TEST(Redlock, AnEvenNumberNeedsMoreThanHalf) {
  LockFixture fixture(4);
  fixture.occupy(1);
  fixture.start_client(fixture.a, plan_of(false, 1s));
  fixture.run(500ms);
  EXPECT_TRUE(fixture.a.use().ok());
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);

  LockFixture other(4);
  other.occupy(1);
  other.occupy(2);
  other.start_client(other.a, plan_of(false, 1s));
  other.run();
  EXPECT_EQ(other.a.use().outcome(), AcquireOutcome::taken);
}

// Uses a ticket, loses the key on the last `lost` of three nodes, unlocks, and uses it again.
Task<void> use_ticket_twice(Env& env, LockFixture& fixture, int lost, TakeOverOutcome& outcome) {
  AsyncClient client(env, fixture.endpoints(), fixture.a);
  const std::string key = kLock;
  const FullLockOptions options;
  const std::stop_token never;
  AcquireResult result = co_await client.acquire(key, options, never);
  const std::string ticket = result.lease->hand_over().value_or("");
  result = co_await client.take_over(key, ticket, options, never);
  EXPECT_TRUE(result.lease->mark_done());
  co_await rest(env, 1s);

  if (lost > 0) fixture.occupy(kN3);
  if (lost > 1) fixture.occupy(kN2);
  co_await result.lease->release();
  result = co_await client.take_over(key, ticket, options, never);
  outcome = result.take_over;
}

TEST(RedlockTicket, IsNotUsedIfItsReceiverHadLostTheQuorum) {
  for (const int lost : {0, 2}) {
    LockFixture fixture(3);
    TakeOverOutcome outcome = TakeOverOutcome::invalid;
    fixture.world.process(kA).start(
        [&](Env& env) { return use_ticket_twice(env, fixture, lost, outcome); });
    fixture.run();
    EXPECT_EQ(outcome, lost == 0 ? TakeOverOutcome::used : TakeOverOutcome::expired);
  }
}

}  // namespace
}  // namespace holdfast::test
