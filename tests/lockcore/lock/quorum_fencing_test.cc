// Tests fencing tokens with Redlock.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan quorum_plan(int times) {
  UsePlan plan;
  plan.options.ttl = 10s;
  plan.options.request_timeout = 250ms;
  plan.options.fencing = true;
  plan.options.watchdog = false;
  plan.options.wait = 110s;
  plan.options.retry = 300ms;
  plan.work = 1s;
  plan.times = times;
  return plan;
}

std::vector<SeenEvent> grants_in_order(const LockFixture& fixture) {
  std::vector<SeenEvent> grants;
  for (const Client* client : {&fixture.a, &fixture.b, &fixture.c}) {
    const auto setup = client->all(Kind::acquired);
    grants.insert(grants.end(), setup.begin(), setup.end());
  }
  std::sort(grants.begin(), grants.end(),
            [](const auto& one, const auto& other) { return one.when < other.when; });
  return grants;
}

TEST(QuorumFencing, TokensIncreaseAcrossDifferentMajorities) {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    LockFixture fixture(5, 0, seed);
    for (history::NodeId node : {kN4, kN5}) {
      fixture.world.partition(kA, node, Direction::both, PartitionMode::refuse);
    }
    for (history::NodeId node : {kN1, kN2}) {
      fixture.world.partition(kB, node, Direction::both, PartitionMode::refuse);
    }
    fixture.world.partition(kC, 3, Direction::both, PartitionMode::refuse);
    for (Client* client : {&fixture.a, &fixture.b, &fixture.c})
      fixture.start_client(*client, quorum_plan(4));
    fixture.run();
    const auto grants = grants_in_order(fixture);
    ASSERT_EQ(grants.size(), 12u) << "seed " << seed;
    for (std::size_t i = 0; i < grants.size(); ++i) {
      EXPECT_GT(grants[i].fence, i == 0 ? 0 : grants[i - 1].fence) << "seed " << seed;
    }
  }
}

TEST(QuorumFencing, WritesTokenBackBeforeReturning) {
  LockFixture fixture(3);
  fixture.start_client(fixture.a, quorum_plan(1));
  fixture.run(500ms);
  ASSERT_TRUE(fixture.a.use().ok());
  const std::vector<Kind> begin = {Kind::acquire_called, Kind::attempt_sent,     Kind::fence_sent,
                                   Kind::quorum_counted, Kind::validity_checked, Kind::acquired};
  EXPECT_EQ(fixture.a.event_kinds(), begin);
  EXPECT_EQ(fixture.executed_count("raise", kA), 3u);
  EXPECT_EQ(fixture.a.all(Kind::acquired)[0].fence, fixture.a.all(Kind::fence_sent)[0].fence);
}

// Runs `meanwhile` after A's acquire has executed but before its replies arrive at 1.1 s. B uses
// the lock first to load the scripts.
LockFixture& between_set_and_write_back(LockFixture& fixture, Duration wait,
                                        std::function<void()> meanwhile) {
  for (history::NodeId node : {kN1, kN2, kN3}) {
    fixture.at(900ms,
               [&fixture, node] { fixture.world.delay(kA, node, Direction::to_client, 100ms); });
    fixture.at(1090ms,
               [&fixture, node] { fixture.world.delay(kA, node, Direction::to_client, 0s); });
  }
  UsePlan plan = quorum_plan(1);
  plan.work = 100ms;
  plan.options.fencing_clock = false;  // All nodes then return the same counter.
  fixture.start_client(fixture.b, plan);
  plan.warm = true;
  plan.start = 1s;
  plan.options.wait = wait;
  fixture.at(1050ms, std::move(meanwhile));
  fixture.start_client(fixture.a, plan);
  return fixture;
}

TEST(QuorumFencing, NodesThatLostTheKeyBeforeTheWriteBackDoNotCount) {
  LockFixture fixture(3);
  between_set_and_write_back(fixture, 0s, [&fixture] {
    fixture.world.server(1).flush();
    fixture.world.server(2).flush();
  }).run(5s);
  EXPECT_EQ(fixture.a.count(Kind::fence_sent), 1u);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::unreachable);
  EXPECT_EQ(fixture.a.use().acquired->text.substr(0, 10), "n1: absent");
  // The failed attempt was cleaned up.
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::attempt_sent)[0].token), 0u);
}

TEST(QuorumFencing, ToleratesKeyLossOnMinority) {
  LockFixture fixture(3);
  between_set_and_write_back(fixture, 0s, [&fixture] {
    fixture.world.server(1).flush();
  }).run(1500ms);
  EXPECT_TRUE(fixture.a.use().ok());
}

TEST(QuorumFencing, WriteBackHasItsOwnRequestTimeout) {
  LockFixture fixture(3);
  between_set_and_write_back(fixture, 0s, [&fixture] {
    // The write-back is sent at 1.1 s and arrives at 1.15 s.
    fixture.at(1130ms, [&fixture] {
      fixture.world.server(2).pause();
      fixture.world.server(3).pause();
    });
    for (history::NodeId node : {kN2, kN3})
      fixture.world.delay(kA, node, Direction::to_server, 50ms);
  });
  fixture.at(4s, [&fixture] {
    fixture.world.server(2).resume();
    fixture.world.server(3).resume();
  });
  fixture.run(6s);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::unreachable);
  EXPECT_GT(fixture.a.use().acquired_at, 1340ms);
  EXPECT_LE(fixture.a.use().acquired_at, 1400ms);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::attempt_sent)[0].token), 0u);
}

Task<void> run_between(Env& env, std::vector<ScriptCall> calls, std::vector<Command> between,
                       std::vector<Reply>& replies) {
  const Endpoint endpoint = {"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  const Instant deadline = env.now() + 10s;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    Command before = between[i];
    co_await Call(*client, std::move(before), deadline);
    const Replication none;
    const LateReply ignore_late;
    const ScriptCall& call = calls[i];
    const WriteResult written =
        co_await eval(*client, call, none, deadline, ignore_late, kAlwaysResend);
    replies.push_back(written.result.reply);
  }
}

TEST(RaiseScript, RequiresOwnershipAndNeverLowersCounter) {
  LockFixture fixture(1);
  const auto raise = [](std::string_view number) {
    return ScriptCall{&kRaiseFenceScript, {kLock, "jobs/42:fence{jobs/42}"}, {"a:1", number}};
  };
  std::vector<Reply> replies;
  const std::vector<ScriptCall> calls = {raise("7"), raise("7"), raise("7"), raise("9"),
                                         raise("12")};
  const std::vector<Command> between = {
      {"PING"}, {"SET", kLock, "b:1"}, {"SET", kLock, "a:1"}, {"PING"}, {"PING"}};
  fixture.world.process(kA).start(
      [&](Env& env) { return run_between(env, calls, between, replies); });
  fixture.run();
  const std::vector<std::int64_t> expected = {0, -1, 7, 9, 12};
  ASSERT_EQ(replies.size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    EXPECT_TRUE(replies[i].is_integer(expected[i])) << i << ": " << replies[i].integer;
  }

  LockFixture higher(1);
  replies.clear();
  const std::vector<Command> set = {{"SET", kLock, "a:1"}, {"SET", "jobs/42:fence{jobs/42}", "20"}};
  const std::vector<ScriptCall> twice = {raise("7"), raise("9")};
  higher.world.process(kA).start([&](Env& env) { return run_between(env, twice, set, replies); });
  higher.run();
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_TRUE(replies[0].is_integer(7));
  EXPECT_TRUE(replies[1].is_integer(20));
}

}  // namespace
}  // namespace holdfast::test
