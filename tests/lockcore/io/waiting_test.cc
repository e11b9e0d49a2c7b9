// Tests waking waiters through Pub/Sub, against a real redis-server.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/support/finding.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::RedisUnderTest;

// A waiter that has the lock before this retry interval has passed was woken. The simulated tests
// in
// ../lock/waiting_test.cc limit how long that takes.
constexpr Duration kPause = 60s;

LockOptions published() {
  LockOptions lock;
  lock.ttl = 120s;
  lock.request_timeout = 5s;
  lock.wait = 120s;
  lock.retry = kPause;
  lock.retry_jitter = 0;
  return lock;
}

struct RedisAndLoop {
  RedisUnderTest server;
  EventLoop loop;
  test::IgnoreEvents observer;

  CallResult query(Command command) {
    CallResult result;
    loop.run(query_on(loop, server.by_port(), std::move(command), result));
    return result;
  }
  static Task<void> query_on(Env& env, Endpoint node, Command command, CallResult& result) {
    const auto client = env.connect(node, Role::commands);
    const Instant deadline = env.now() + 10s;
    result = co_await Call(*client, std::move(command), deadline);
  }
};

struct TurnsTaken {
  int taken = 0;
  int inside = 0;
  bool overlapped = false;
  std::optional<AcquireOutcome> failed;
};

// Holds the lock `times` times for `work` each, pausing in between so that others can acquire it.
Task<void> take_turns(RedisAndLoop& redis, int times, Duration work, LockOptions lock,
                      TurnsTaken& turns) {
  AsyncClient client(redis.loop, {redis.server.by_port()}, redis.observer);
  for (int time = 0; time < times; ++time) {
    const std::string key = "jobs/42";
    std::stop_token never;
    auto result = co_await client.acquire(key, lock, std::move(never));
    if (!result.lease) {
      turns.failed = result.outcome;
      co_return;
    }
    turns.overlapped = turns.overlapped || turns.inside > 0;
    ++turns.inside;
    ++turns.taken;
    const Instant end = redis.loop.now() + work;
    co_await Sleep(redis.loop, end);
    --turns.inside;
    co_await result.lease->release();
    const Instant next = redis.loop.now() + 20ms;
    co_await Sleep(redis.loop, next);
  }
}

// Holds the lock until a waiter has subscribed, then runs `last` (if not empty) and releases.
Task<void> hold_until_subscribed(RedisAndLoop& redis, Reply& channels, Command last,
                                 CallResult& answered) {
  AsyncClient client(redis.loop, {redis.server.by_port()}, redis.observer);
  const std::string key = "jobs/42";
  std::stop_token never;
  auto result = co_await client.acquire(key, published(), std::move(never));
  if (!result.lease) co_return;
  const Instant end = redis.loop.now() + kPause;
  while (channels.elements.empty() && redis.loop.now() < end) {
    CallResult answer;
    Command question = {"PUBSUB", "CHANNELS"};
    co_await RedisAndLoop::query_on(redis.loop, redis.server.by_port(), std::move(question),
                                    answer);
    channels = std::move(answer.reply);
  }
  if (!last.empty()) {
    co_await RedisAndLoop::query_on(redis.loop, redis.server.by_port(), std::move(last), answered);
  }
  co_await result.lease->release();
}

Duration run_all(RedisAndLoop& redis) {
  const Instant begin = redis.loop.now();
  redis.loop.run();
  return redis.loop.now() - begin;
}

TEST(WaitingOnRedis, AReleaseWakesTheWaiter) {
  RedisAndLoop redis;
  TurnsTaken turns;
  Reply channels;
  CallResult nothing;
  redis.loop.spawn(hold_until_subscribed(redis, channels, {}, nothing), ThreadRole::caller);
  redis.loop.spawn(take_turns(redis, 1, 0ms, published(), turns), ThreadRole::caller);
  EXPECT_LT(run_all(redis), kPause);
  EXPECT_EQ(turns.taken, 1);
  EXPECT_TRUE(channels.elements.at(0).text.starts_with("jobs/42:waiters{jobs/42}:"));
}

// Exercises repeated SUBSCRIBE and UNSUBSCRIBE on one connection.
TEST(WaitingOnRedis, LockIsHandedOverRepeatedly) {
  RedisAndLoop redis;
  TurnsTaken turns;
  LockOptions lock = published();
  lock.retry = 10s;
  for (int client = 0; client < 3; ++client) {
    redis.loop.spawn(take_turns(redis, 30, 1ms, lock, turns), ThreadRole::caller);
  }
  EXPECT_LT(run_all(redis), 6 * lock.retry);  // Polling would cost one interval for most turns.
  EXPECT_EQ(turns.taken, 90);
  EXPECT_FALSE(turns.overlapped) << test::kFinding;
  EXPECT_EQ(redis.query({"DBSIZE"}).reply, Reply::number(0));
}

// Releases the lock to a waiter and immediately acquires it again.
Task<void> take_twice(RedisAndLoop& redis, LockOptions lock, const TurnsTaken& rival,
                      int& between) {
  AsyncClient client(redis.loop, {redis.server.by_port()}, redis.observer);
  const std::string key = "jobs/42";
  const std::stop_token never;
  const AcquireResult first = co_await client.acquire(key, lock, never);
  if (!first.lease) co_return;
  CallResult channels;
  while (channels.reply.elements.empty()) {
    Command question = {"PUBSUB", "CHANNELS"};
    const Endpoint node = redis.server.by_port();
    co_await RedisAndLoop::query_on(redis.loop, node, std::move(question), channels);
  }
  co_await first.lease->release();
  const AcquireResult second = co_await client.acquire(key, lock, never);
  between = rival.taken;
  if (!second.lease) co_return;
  co_await second.lease->release();
}

TEST(WaitingOnRedis, ReleasingClientYieldsToWaiters) {
  RedisAndLoop redis;
  LockOptions lock = published();
  lock.retry = 1s;
  int between = 0;
  TurnsTaken turns;
  redis.loop.spawn(take_twice(redis, lock, turns, between), ThreadRole::caller);
  redis.loop.spawn(take_turns(redis, 1, 0ms, lock, turns), ThreadRole::caller);
  run_all(redis);
  EXPECT_EQ(between, 1);
  EXPECT_EQ(turns.taken, 1);
}

// The release is published while the waiter is disconnected or has not yet resubscribed.
TEST(WaitingOnRedis, WaiterRetriesAfterSubscriberReconnects) {
  RedisAndLoop redis;
  TurnsTaken turns;
  Reply channels;
  CallResult killed;
  const Command kill = {"CLIENT", "KILL", "TYPE", "pubsub"};
  redis.loop.spawn(hold_until_subscribed(redis, channels, kill, killed), ThreadRole::caller);
  redis.loop.spawn(take_turns(redis, 1, 0ms, published(), turns), ThreadRole::caller);
  EXPECT_LT(run_all(redis), kPause);
  EXPECT_EQ(killed.reply, Reply::number(1));
  EXPECT_EQ(turns.taken, 1);
}

// An ACL that denies all channels must not make the release fail.
TEST(WaitingOnRedis, FallsBackToPollingWhenChannelsAreDenied) {
  RedisAndLoop redis;
  const Command no_channels = {"ACL", "SETUSER", "default", "resetchannels"};
  ASSERT_TRUE(redis.query(no_channels).reply.is_ok());
  TurnsTaken turns;
  LockOptions lock = published();
  lock.retry = 500ms;
  redis.loop.spawn(take_turns(redis, 1, 300ms, lock, turns), ThreadRole::caller);
  redis.loop.spawn(take_turns(redis, 1, 0ms, lock, turns), ThreadRole::caller);
  EXPECT_LT(run_all(redis), kPause);
  EXPECT_EQ(turns.taken, 2);
  EXPECT_EQ(redis.query({"EXISTS", "jobs/42"}).reply, Reply::number(0));
}

}  // namespace
}  // namespace holdfast
