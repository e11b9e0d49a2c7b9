#include "sim/world.h"

#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/world_fixture.h"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

const Command kPing{"PING"};

// Runs a call whose reply and deadline both arrive while the process is paused.
Log paused_over_deadline(std::uint64_t seed) {
  WorldFixture fixture(seed);
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", kPing, 250ms);
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(1s + 50us, [&] { fixture.world.process(kA).pause(std::nullopt); });
  fixture.at_time(5s, [&] { fixture.world.process(kA).resume(std::nullopt); });
  fixture.run(6s);
  EXPECT_TRUE(fixture.holds(kN1, "k", "a"));
  EXPECT_EQ(fixture.times.back(), 5s);
  return fixture.log;
}

TEST(World, ASeedDecidesWhetherOverdueTimersOrReadySocketsComeFirstAfterAPause) {
  std::set<Log> seen;
  for (std::uint64_t seed = 0; seed < 40; ++seed) seen.insert(paused_over_deadline(seed));
  const std::string late = "set: maybe executed: no reply before the deadline";
  EXPECT_EQ(seen, (std::set<Log>{{"warm: PONG", "paused", "resumed", "set: OK"},
                                 {"warm: PONG", "paused", "resumed", late}}));
}

TEST(World, PausedProcessDoesNotAffectOthers) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(1s, kA, "A", "n1", kSetA, 250ms);
  fixture.at_time(2s, [&] { fixture.world.process(kA).pause(std::nullopt); });
  fixture.call_at(3s, kB, "B", "n1", kGet, 250ms);
  fixture.call_at(12s, kB, "B", "n1", kSetB, 250ms);
  fixture.run(20s);
  EXPECT_EQ(fixture.log, (Log{"A: OK", "paused", "B: a", "B: OK"}));
}

struct FrameGuard {
  explicit FrameGuard(WorldFixture& l) : fixture(l) {}
  FrameGuard(const FrameGuard&) = delete;
  FrameGuard& operator=(const FrameGuard&) = delete;
  ~FrameGuard() { fixture.note("frame gone"); }
  WorldFixture& fixture;
};

Task<void> sets_and_gets(Env& env, WorldFixture& fixture, std::string value) {
  const FrameGuard removed(fixture);
  const Endpoint endpoint{"n1"};
  const auto client = env.connect(endpoint, Role::exclusive);
  Command ping{"PING"};
  Command set{"SET", "k", value};
  const Instant soon = env.now() + 1s;
  co_await Call(*client, ping, soon);
  const Instant later = env.now() + 1s;
  const CallResult result = co_await Call(*client, set, later);
  fixture.note("set: " + describe(result));
  const Instant until = env.now() + 1h;
  co_await Sleep(env, until);
}

TEST(World, ACrashDestroysFramesAndWhatWasSentIsStillExecuted) {
  WorldFixture fixture;
  fixture.world.delay(kA, kN1, Direction::to_server, 100ms);
  fixture.world.process(kA).start(
      [&fixture](Env& env) { return sets_and_gets(env, fixture, "a"); });
  fixture.at_time(150ms, [&] {
    EXPECT_FALSE(fixture.holds(kN1, "k", "a"));
    fixture.world.process(kA).crash();
  });
  fixture.run(1s);
  EXPECT_EQ(fixture.log, (Log{"frame gone", "crashed"}));
  EXPECT_TRUE(fixture.holds(kN1, "k", "a"));
}

TEST(World, RestartedProcessReconnectsAndGetsNoOldReplies) {
  WorldFixture fixture;
  int incarnation = 0;
  fixture.world.process(kA).start(
      [&](Env& env) { return sets_and_gets(env, fixture, std::to_string(++incarnation)); });
  fixture.at_time(2s, [&] { fixture.world.process(kA).crash(); });
  fixture.at_time(3s, [&] { fixture.world.process(kA).restart(); });
  fixture.run(4s);
  EXPECT_EQ(fixture.log, (Log{"set: OK", "frame gone", "crashed", "set: OK"}));
  EXPECT_TRUE(fixture.holds(kN1, "k", "2"));
}

TEST(World, CrashedServerRefusesConnectionsUntilRestart) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(2s, [&] { fixture.world.server(kN1).crash(CrashKind::kill); });
  fixture.call_at(3s, kA, "down", "n1", kPing, 250ms);
  fixture.call_at(4s, kA, "waits", "n1", kGet, 5s);
  fixture.at_time(5s, [&] { fixture.world.server(kN1).restart(Persistence::none); });
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"set: OK",
                              "down: not executed: not connected before the deadline: Connection "
                              "refused",
                              "waits: nil"}));
}

TEST(World, ACallInFlightWhenItsServerDiesIsLostWithTheConnection) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", kPing, 250ms);
  fixture.at_time(900ms, [&] { fixture.world.server(kN1).pause(); });
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(1100ms, [&] { fixture.world.server(kN1).crash(CrashKind::kill); });
  fixture.run();
  EXPECT_EQ(fixture.log,
            (Log{"warm: PONG", "set: maybe executed: connection lost: Connection reset by peer"}));
}

TEST(World, PausedServerAcceptsConnectionsAndExecutesOnResume) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.at_time(900ms, [&] { fixture.world.server(kN1).pause(); });
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(3s, [&] { fixture.world.server(kN1).resume(); });
  fixture.call_at(4s, kB, "get", "n1", kGet, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"set: maybe executed: no reply before the deadline", "get: a"}));
}

// -- Late replies, pipelines and exclusive connections

struct LateRecorder final : LateListener {
  explicit LateRecorder(WorldFixture& l) : fixture(l) {}
  void on_late(std::uint32_t tag, const CallResult& result) override {
    fixture.note("late " + std::to_string(tag) + ": " + describe(result));
  }
  WorldFixture& fixture;
};

Task<void> impatient(Env& env, WorldFixture& fixture, std::shared_ptr<LateListener> recorder) {
  const Endpoint endpoint{"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  Command ping{"PING"};
  const Instant patient = env.now() + 1s;
  co_await Call(*client, ping, patient);
  fixture.world.delay(kA, kN1, Direction::to_client, 300ms);
  std::vector<Command> commands;
  commands.push_back(kSetA);
  commands.push_back(kGet);
  const Instant soon = env.now() + 100ms;
  LateReply late;
  late.listener = std::move(recorder);
  late.tag = 7;
  const auto results = co_await Pipeline(*client, commands, soon, late);
  for (const CallResult& result : results) fixture.note(describe(result));
}

TEST(World, DeliversLateRepliesInOrder) {
  WorldFixture fixture;
  const auto recorder = std::make_shared<LateRecorder>(fixture);
  fixture.world.process(kA).start([&](Env& env) { return impatient(env, fixture, recorder); });
  fixture.run();
  const std::string text = "maybe executed: no reply before the deadline";
  EXPECT_EQ(fixture.log, (Log{text, text, "late 7: OK", "late 7: a"}));
}

TEST(World, CrashedProcessGetsNoLateReplies) {
  WorldFixture fixture;
  const auto recorder = std::make_shared<LateRecorder>(fixture);
  fixture.world.process(kA).start([&](Env& env) { return impatient(env, fixture, recorder); });
  fixture.at_time(200ms, [&] { fixture.world.process(kA).crash(); });
  fixture.run();
  EXPECT_EQ(fixture.log.back(), "crashed");
  EXPECT_EQ(recorder.use_count(), 1);  // The crashed process has released the listener.
}

Task<void> pipelines(Env& env, WorldFixture& fixture) {
  const Endpoint endpoint{"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  std::vector<Command> commands;
  for (int i = 1; i <= 3; ++i) commands.push_back({"INCR", "n"});
  const Instant deadline = env.now() + 1s;
  const auto results = co_await Pipeline(*client, commands, deadline, LateReply());
  for (const CallResult& result : results) fixture.note(describe(result));
}

TEST(World, PipelineRepliesArriveInOrder) {
  WorldFixture fixture;
  fixture.world.process(kA).start([&fixture](Env& env) { return pipelines(env, fixture); });
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"1", "2", "3"}));
}

Task<void> roles(Env& env, WorldFixture& fixture) {
  const Endpoint endpoint{"n1"};
  const auto one = env.connect(endpoint, Role::commands);
  const auto same = env.connect(endpoint, Role::commands);
  const auto other = env.connect(endpoint, Role::exclusive);
  const auto third = env.connect(endpoint, Role::exclusive);
  fixture.note(one == same && one != other && other != third ? "as it should" : "wrong");
  EXPECT_EQ(other->generation(), 0U);
  Command ping{"PING"};
  const Instant deadline = env.now() + 1s;
  co_await Call(*other, ping, deadline);
  EXPECT_EQ(other->generation(), 1U);
  other->close();
  const CallResult result = co_await Call(*other, ping, deadline);
  fixture.note(describe(result));
  const Instant past = env.now() - 1ns;
  const CallResult late = co_await Call(*one, ping, past);
  fixture.note(describe(late));
}

TEST(World, SharesOneConnectionAndOpensExclusiveOnes) {
  WorldFixture fixture;
  fixture.world.process(kA).start([&fixture](Env& env) { return roles(env, fixture); });
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"as it should", "not executed: connection closed",
                              "not executed: not sent: the deadline had passed"}));
}

Task<void> call(Env& env, WorldFixture& fixture, std::shared_ptr<RedisClient> client) {
  Command ping{"PING"};
  const Instant deadline = env.now() + 1s;
  const CallResult result = co_await Call(*client, ping, deadline);
  fixture.note(describe(result));
}

Task<void> close_soon(Env& env, WorldFixture& fixture) {
  const Endpoint endpoint{"n1"};
  const auto client = env.connect(endpoint, Role::exclusive);
  env.spawn(call(env, fixture, client), ThreadRole::caller);
  const Instant soon = env.now() + 100ms;
  co_await Sleep(env, soon);
  client->close();
  const Instant later = env.now() + 2s;
  co_await Sleep(env, later);
}

TEST(World, CloseFailsUnsentCallAndCancelsItsDeadline) {
  WorldFixture fixture;
  fixture.world.server(kN1).crash(CrashKind::kill);
  fixture.world.process(kA).start([&fixture](Env& env) { return close_soon(env, fixture); });
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"not executed: connection closed"}));
}

// -- Threads

TEST(World, CallOfPausedThreadCompletesOnResume) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", kPing, 250ms);
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);  // Runs on the caller thread.
  fixture.at_time(1s + 20us, [&] { fixture.world.process(kA).pause(ThreadRole::caller); });
  fixture.at_time(5s, [&] { fixture.world.process(kA).resume(ThreadRole::caller); });
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"warm: PONG", "paused", "resumed", "set: OK"}));
  EXPECT_EQ(fixture.times.back(), 5s);
}

// -- Determinism and reuse

std::pair<std::uint64_t, Log> busy_run(WorldFixture& fixture) {
  fixture.start_both();
  for (int i = 0; i < 5; ++i) {
    const std::string name = std::to_string(i);
    fixture.call_at(1s + i * 100ms, kA, "A" + name, "n1", kSetA, 150ms);
    fixture.call_at(1s + i * 100ms, kB, "B" + name, i % 2 == 0 ? "n1" : "n2", kSetB, 150ms);
  }
  fixture.at_time(
      1150ms, [&] { fixture.world.partition(kB, kN1, Direction::both, PartitionMode::buffer); });
  fixture.at_time(1200ms + 30us, [&] { fixture.world.reset_connections(kA, kN1); });
  fixture.at_time(1350ms, [&] { fixture.world.heal(kB, kN1); });
  fixture.run(10s);
  return {fixture.world.kernel().fingerprint(), fixture.log};
}

TEST(World, RepeatsARunExactlyInAFreshWorldAndInAUsedOne) {
  WorldFixture used(99);
  busy_run(used);
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    WorldFixture fresh(seed);
    const auto expected = busy_run(fresh);
    used.actions.clear();
    used.log.clear();
    used.world.reset(WorldFixture::default_plan(), seed);
    EXPECT_EQ(busy_run(used), expected);
  }
}

TEST(World, RunsDifferentlyWithAnotherSeed) {
  std::set<std::uint64_t> fingerprints;
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    WorldFixture fixture(seed);
    fingerprints.insert(busy_run(fixture).first);
  }
  EXPECT_EQ(fingerprints.size(), 20U);
}

TEST(World, CanBeResetWithDifferentPlan) {
  WorldFixture fixture;
  busy_run(fixture);
  WorldPlan one = WorldFixture::default_plan();
  one.nodes.resize(1);
  one.clients.resize(1);
  one.nodes[0].server.name = "stock";
  one.clients[0].actor = 7;
  fixture.world.reset(one, 1);
  fixture.actions.clear();
  fixture.log.clear();
  fixture.world.process(7).start(&WorldFixture::idle);
  fixture.call_at(1s, 7, "ping", "stock", kPing, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log, Log{"ping: PONG"});
}

TEST(World, StartsReplicasThatFollowTheirMaster) {
  WorldPlan plan = WorldFixture::default_plan();
  plan.nodes[1].replica_of = kN1;
  WorldFixture fixture(1, plan);
  fixture.start_both();
  EXPECT_FALSE(fixture.world.server(kN2).is_master());
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.run(2s);
  EXPECT_EQ(fixture.log, Log{"set: OK"});
  EXPECT_TRUE(fixture.holds(kN2, "k", "a"));
}

}  // namespace
}  // namespace holdfast::sim
