// Fencing tokens of a quorum of independent nodes.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_lab.h"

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

std::vector<SeenEvent> grants_in_order(const LockLab& lab) {
  std::vector<SeenEvent> grants;
  for (const Client* client : {&lab.a, &lab.b, &lab.c}) {
    const auto its = client->all(Kind::acquired);
    grants.insert(grants.end(), its.begin(), its.end());
  }
  std::sort(grants.begin(), grants.end(),
            [](const auto& one, const auto& other) { return one.when < other.when; });
  return grants;
}

TEST(QuorumFencing, TokensGrowWhicheverMajoritiesGrant) {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    LockLab lab(5, 0, seed);
    for (history::NodeId node : {kN4, kN5}) {
      lab.world.partition(kA, node, Direction::both, CutMode::refuse);
    }
    for (history::NodeId node : {kN1, kN2}) {
      lab.world.partition(kB, node, Direction::both, CutMode::refuse);
    }
    lab.world.partition(kC, 3, Direction::both, CutMode::refuse);
    for (Client* client : {&lab.a, &lab.b, &lab.c}) lab.play(*client, quorum_plan(4));
    lab.run();
    const auto grants = grants_in_order(lab);
    ASSERT_EQ(grants.size(), 12u) << "seed " << seed;
    for (std::size_t i = 0; i < grants.size(); ++i) {
      EXPECT_GT(grants[i].fence, i == 0 ? 0 : grants[i - 1].fence) << "seed " << seed;
    }
  }
}

TEST(QuorumFencing, TheTokenIsWrittenBackBeforeTheLockIsGiven) {
  LockLab lab(3);
  lab.play(lab.a, quorum_plan(1));
  lab.run(500ms);
  ASSERT_TRUE(lab.a.use().ok());
  const std::vector<Kind> begin = {Kind::acquire_called, Kind::attempt_sent,     Kind::fence_sent,
                                   Kind::quorum_counted, Kind::validity_checked, Kind::acquired};
  EXPECT_EQ(lab.a.story(), begin);
  EXPECT_EQ(lab.executed_count("raise", kA), 3u);
  EXPECT_EQ(lab.a.all(Kind::acquired)[0].fence, 1);
}

// A's nodes answer its SETs 100 ms late, at 1.1 s. Meanwhile `meanwhile` happens. B has had the
// lock before, so that the nodes know the scripts.
LockLab& between_set_and_write_back(LockLab& lab, Duration wait, std::function<void()> meanwhile) {
  for (history::NodeId node : {kN1, kN2, kN3}) {
    lab.at(900ms, [&lab, node] { lab.world.delay(kA, node, Direction::to_client, 100ms); });
    lab.at(1090ms, [&lab, node] { lab.world.delay(kA, node, Direction::to_client, 0s); });
  }
  UsePlan plan = quorum_plan(1);
  plan.work = 100ms;
  lab.play(lab.b, plan);
  plan.warm = true;
  plan.start = 1s;
  plan.options.wait = wait;
  lab.at(1050ms, std::move(meanwhile));
  lab.play(lab.a, plan);
  return lab;
}

TEST(QuorumFencing, NodesThatLostTheKeyBeforeTheWriteBackDoNotCount) {
  LockLab lab(3);
  between_set_and_write_back(lab, 0s, [&lab] {
    lab.world.server(1).flush();
    lab.world.server(2).flush();
  }).run(5s);
  EXPECT_EQ(lab.a.count(Kind::fence_sent), 1u);
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::unreachable);
  EXPECT_EQ(lab.a.use().acquired->text.substr(0, 10), "n1: absent");
  EXPECT_EQ(lab.nodes_holding(lab.a.all(Kind::attempt_sent)[0].token), 0u);  // cleaned up
}

TEST(QuorumFencing, OneSuchNodeOfThreeDoesNoHarm) {
  LockLab lab(3);
  between_set_and_write_back(lab, 0s, [&lab] { lab.world.server(1).flush(); }).run(1500ms);
  EXPECT_TRUE(lab.a.use().ok());
}

TEST(QuorumFencing, AHangingWriteBackTakesOneMoreNodeDeadline) {
  LockLab lab(3);
  between_set_and_write_back(lab, 0s, [&lab] {
    // The write-back is sent when they have answered, at 1.1 s, and comes at 1.15 s.
    lab.at(1130ms, [&lab] {
      lab.world.server(2).pause();
      lab.world.server(3).pause();
    });
    for (history::NodeId node : {kN2, kN3}) lab.world.delay(kA, node, Direction::to_server, 50ms);
  });
  lab.at(4s, [&lab] {
    lab.world.server(2).resume();
    lab.world.server(3).resume();
  });
  lab.run(6s);
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::unreachable);
  EXPECT_GT(lab.a.use().acquired_at, 1340ms);
  EXPECT_LE(lab.a.use().acquired_at, 1400ms);
  EXPECT_EQ(lab.nodes_holding(lab.a.all(Kind::attempt_sent)[0].token), 0u);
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
    const LateReply nobody;
    const ScriptCall& call = calls[i];
    const Written written = co_await eval(*client, call, none, deadline, nobody, kUntilTheDeadline);
    replies.push_back(written.result.reply);
  }
}

TEST(RaiseScript, RaisesTheCounterOfOurOwnKeyAndNeverLowersIt) {
  LockLab lab(1);
  const auto raise = [](std::string_view number) {
    return ScriptCall{&kRaiseScript, {kLock, "{jobs/42}:fence"}, {"a:1", number}};
  };
  std::vector<Reply> replies;
  const std::vector<ScriptCall> calls = {raise("7"), raise("7"), raise("7"), raise("9"),
                                         raise("12")};
  const std::vector<Command> between = {
      {"PING"}, {"SET", kLock, "b:1"}, {"SET", kLock, "a:1"}, {"PING"}, {"PING"}};
  lab.world.process(kA).start([&](Env& env) { return run_between(env, calls, between, replies); });
  lab.run();
  const std::vector<std::int64_t> expected = {0, -1, 7, 9, 12};
  ASSERT_EQ(replies.size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    EXPECT_TRUE(replies[i].is_integer(expected[i])) << i << ": " << replies[i].integer;
  }

  LockLab higher(1);
  replies.clear();
  const std::vector<Command> set = {{"SET", kLock, "a:1"}, {"SET", "{jobs/42}:fence", "20"}};
  const std::vector<ScriptCall> twice = {raise("7"), raise("9")};
  higher.world.process(kA).start([&](Env& env) { return run_between(env, twice, set, replies); });
  higher.run();
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_TRUE(replies[0].is_integer(7));
  EXPECT_TRUE(replies[1].is_integer(20));
}

}  // namespace
}  // namespace holdfast::test
