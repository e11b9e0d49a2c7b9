// Tests fencing tokens on a single instance, and the acquire script.
#include <gtest/gtest.h>

#include <holdfast/lock.h>

#include "lockcore/src/redis/scripts.h"
#include "sim/fake_redis.h"
#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan plan_of(int times) {
  UsePlan plan;
  plan.options.ttl = 10s;
  plan.options.fencing = true;
  plan.options.fencing_clock = false;
  plan.options.wait = 60s;
  plan.work = 1s;
  plan.times = times;
  return plan;
}

TEST(Fencing, TokensIncreaseAcrossOwners) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(5));
  fixture.start_client(fixture.b, plan_of(5));
  fixture.run();
  std::vector<SeenEvent> grants = fixture.a.all(Kind::acquired);
  const auto of_b = fixture.b.all(Kind::acquired);
  grants.insert(grants.end(), of_b.begin(), of_b.end());
  ASSERT_EQ(grants.size(), 10u);
  std::sort(grants.begin(), grants.end(),
            [](const auto& one, const auto& other) { return one.when < other.when; });
  for (std::size_t i = 0; i < grants.size(); ++i) {
    EXPECT_GT(grants[i].fence, i == 0 ? 0 : grants[i - 1].fence);
  }
}

TEST(Fencing, FailedAttemptDoesNotConsumeToken) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(1));
  fixture.start_client(fixture.b, plan_of(1));
  fixture.run();
  EXPECT_EQ(fixture.executed_count("SET", kA) + fixture.executed_count("SET", kB), 0u);
  EXPECT_GT(fixture.executed_count("acquire", kB) + fixture.executed_count("acquire", kA), 2u);
  const auto fence_a = fixture.a.all(Kind::acquired).at(0).fence;
  const auto fence_b = fixture.b.all(Kind::acquired).at(0).fence;
  EXPECT_EQ(fence_a + fence_b, 3);  // The tokens are 1 and 2.
}

TEST(Fencing, TokenIsZeroWhenDisabled) {
  LockFixture fixture(1);
  UsePlan plan = plan_of(1);
  plan.options.fencing = false;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  EXPECT_EQ(fixture.a.all(Kind::acquired).at(0).fence, 0);
}

// Runs the scripts on n1 in order and collects the replies.
Task<void> run_scripts(Env& env, std::vector<ScriptCall> calls, std::vector<Reply>& replies) {
  const Endpoint endpoint = {"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  for (const auto& call : calls) {
    const Replication none;
    const LateReply ignore_late;
    const Instant deadline = env.now() + 1s;
    const WriteResult written =
        co_await eval(*client, call, none, deadline, ignore_late, kAlwaysResend);
    replies.push_back(written.result.reply);
  }
}

ScriptCall acquire(std::string_view token, std::string_view prefix) {
  return {&kAcquireScript, {kLock}, {token, prefix, "10000"}};
}

TEST(AcquireScript, OverwritesOnlyItsOwnEarlierAttempts) {
  LockFixture fixture(1);
  std::vector<Reply> replies;
  const std::vector<ScriptCall> calls = {
      acquire("a:1", "a:"),   // The key is free.
      acquire("b:1", "b:"),   // Another owner holds the key.
      acquire("a:2", "a:"),   // Replaces an earlier attempt.
      acquire("a:1", "a:"),   // A delayed earlier attempt fails.
      acquire("a:2", "a:"),   // A duplicate fails.
      acquire("a:10", "a:"),  // Attempts are compared numerically.
      {&kExtendScript, {kLock}, {"a:2", "10000"}},
      {&kExtendScript, {kLock}, {"a:10", "10000"}},
      {&kReleaseScript, {kLock}, {"a:2"}},
      {&kReleaseScript, {kLock}, {"a:10"}},
      {&kReleaseScript, {kLock}, {"a:10"}},
      {&kExtendScript, {kLock}, {"a:10", "10000"}},
  };
  fixture.world.process(kA).start([&](Env& env) { return run_scripts(env, calls, replies); });
  fixture.run();
  const std::vector<std::int64_t> expected = {1, 0, 1, 0, 0, 1, -1, 1, -1, 1, 0, 0};
  ASSERT_EQ(replies.size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    EXPECT_TRUE(replies[i].is_integer(expected[i])) << i << ": " << replies[i].integer;
  }
}

TEST(TakeOverScript, AcceptsARepairedKeyButNoEarlierAttempt) {
  const std::string id(32, 'a'), prefix = id + ":";
  const std::string early = id + ":1", ticket = id + ":2", repaired = id + ":10";
  const ScriptCall take_over = {&kTakeOverScript, {kLock, "receipt"}, {"b:1", ticket, "10000"}};
  const std::vector<ScriptCall> calls = {take_over, acquire(early, prefix),
                                         take_over, acquire(repaired, prefix),
                                         take_over, take_over};
  LockFixture fixture(1);
  std::vector<Reply> replies;
  fixture.world.process(kA).start([&](Env& env) { return run_scripts(env, calls, replies); });
  fixture.run();
  std::vector<Reply> expected;
  for (const int number : {0, 1, 0, 1, 1, 1}) expected.push_back(Reply::number(number));
  EXPECT_EQ(replies, expected);
}

Task<void> ask(Env& env, std::vector<Command> commands, std::vector<Reply>& replies) {
  const Endpoint endpoint = {"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  const Instant start = env.now() + 20s;
  co_await Sleep(env, start);
  for (auto& command : commands) {
    const Instant deadline = env.now() + 1s;
    const CallResult result = co_await Call(*client, std::move(command), deadline);
    replies.push_back(result.reply);
  }
}

TEST(Fencing, PlainCounterHasNoTtl) {
  LockFixture fixture(1);
  fixture.start_client(fixture.a, plan_of(2));
  std::vector<Reply> replies;
  const std::vector<Command> commands = {{"GET", "jobs/42:fence{jobs/42}"},
                                         {"PTTL", "jobs/42:fence{jobs/42}"}};
  fixture.world.process(kB).start([&](Env& env) { return ask(env, commands, replies); });
  fixture.run();
  ASSERT_EQ(replies.size(), 2u);
  EXPECT_EQ(replies[0].text, "2");
  EXPECT_TRUE(replies[1].is_integer(-1));
}

// The write-back raises the counter of n1 to that of the others, whose clocks are ahead.
TEST(Fencing, WrittenBackCounterExpiresADayAfterItsToken) {
  LockFixture fixture(3);
  for (const history::NodeId node : {kN2, kN3}) fixture.world.server(node).step_wall(2h);
  UsePlan plan = plan_of(1);
  plan.options.fencing_clock = true;
  fixture.start_client(fixture.a, plan);
  std::vector<Reply> replies;
  const std::vector<Command> commands = {{"TTL", fence_key(kLock)}};
  fixture.world.process(kB).start([&](Env& env) { return ask(env, commands, replies); });
  fixture.run();
  EXPECT_EQ(std::chrono::seconds(replies.at(0).integer), 26h - 20s);
}

struct FencingCounter : testing::Test {
  std::int64_t next_token(bool uses_clock = true) {
    Lock lock(client, kLock, {.fencing = true, .fencing_clock = uses_clock});
    return LockGuard(lock).fencing_token();
  }

  sim::FakeRedis redis;
  holdfast::Client client = redis.make_client();
};

TEST_F(FencingCounter, ExpiresAfterADayAndTokensKeepRising) {
  const std::int64_t first = next_token();
  Lock::all_of(client, {"a", "b"}, {.fencing = true}).lock();
  redis.advance(23h);
  EXPECT_EQ(redis.call({"KEYS", "*"}).elements.size(), 3U);
  redis.advance(2h);
  EXPECT_EQ(redis.call({"KEYS", "*"}).elements.size(), 0U);
  EXPECT_GT(next_token(), first);
}

TEST_F(FencingCounter, StaysWhileItIsAheadOfTheClock) {
  redis.call({"SET", fence_key(kLock), "9007199254740989"});
  EXPECT_EQ(next_token(), 9007199254740990);
  redis.advance(48h);
  EXPECT_EQ(next_token(), 9007199254740991);
}

TEST_F(FencingCounter, LosesItsTtlToALockWithoutTheClock) {
  const std::int64_t first = next_token();
  EXPECT_EQ(next_token(false), first + 1);
  redis.advance(48h);
  EXPECT_EQ(next_token(false), first + 2);
}

}  // namespace
}  // namespace holdfast::test
