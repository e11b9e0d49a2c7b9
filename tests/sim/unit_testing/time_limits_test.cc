// Tests how long the calls of the blocking Lock take. A busy machine cannot change simulated time,
// so these limits are here, and not among the tests on real servers.
#include <gtest/gtest.h>

#include <memory>
#include <mutex>

#include <holdfast/lock.h>

#include "lockcore/src/blocking/thread_queue.h"
#include "sim/fake_redis.h"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kFewRoundTrips = 10ms;

struct TimeLimits : testing::Test {
  // Returns the simulated time that `call` takes.
  Duration time_of(const std::function<void()>& call) {
    const Duration begin = redis.elapsed();
    call();
    return redis.elapsed() - begin;
  }

  FakeRedis redis;
  Client client = redis.make_client();
  LockOptions short_lease{.ttl = 600ms, .request_timeout = 250ms};
};

TEST_F(TimeLimits, SingleAttemptOnADeadServerEndsWithItsRequestTimeout) {
  Lock lock(client, "k", short_lease);
  lock.lock();
  lock.unlock();
  redis.server().crash(CrashKind::kill);
  const Duration taken =
      time_of([&] { EXPECT_EQ(lock.acquire_for(0s).code, LockErrc::unreachable); });
  EXPECT_LT(taken, 250ms + kFewRoundTrips);
}

TEST_F(TimeLimits, LockGivesUpAfterUnavailableTimeout) {
  redis.server().crash(CrashKind::kill);
  Lock lock(client, "k", {.unavailable_timeout = 300ms, .request_timeout = 100ms});
  const Duration taken = time_of([&] { EXPECT_THROW(lock.lock(), LockError); });
  EXPECT_GE(taken, 300ms);
  EXPECT_LT(taken, 1s) << "the default of 10 s must not apply";
}

// A simulation has one thread, so each AcquireDeadline stands for the call of one queued thread.
TEST_F(TimeLimits, UnavailableTimeoutDoesNotRestartWhenTheThreadAheadGivesUp) {
  const std::shared_ptr<detail::ClientCore> core(&detail::ClientCore::of(client), [](auto*) {});
  const LockOptions options{.wait = 1h, .unavailable_timeout = 1s};
  detail::LockState state(core, {"k"}, options, false);
  const Instant begin = core->now();

  detail::AcquireDeadline first(state, options);
  EXPECT_TRUE(first.on_failed_attempt(AcquireOutcome::unreachable, ""));
  redis.advance(50ms);
  detail::AcquireDeadline second(state, options);
  EXPECT_EQ(second.end(), begin + 1050ms);

  redis.advance(950ms);
  EXPECT_FALSE(first.on_failed_attempt(AcquireOutcome::unreachable, ""));
  EXPECT_TRUE(second.on_failed_attempt(AcquireOutcome::unreachable, ""));
  redis.advance(50ms);
  EXPECT_FALSE(second.on_failed_attempt(AcquireOutcome::unreachable, ""));
}

TEST_F(TimeLimits, WaitIncludesTimeInTheQueue) {
  Lock lock(client, "k");
  LockGuard guard(lock);
  redis.after(2500ms, [&] {
    redis.call({"SET", "k", "other-owner:1"});
    guard.unlock();
  });
  const Duration taken = time_of([&] { EXPECT_FALSE(lock.try_lock_for(3s)); });
  EXPECT_GE(taken, 3s);
  EXPECT_LT(taken, 3s + kFewRoundTrips);
}

TEST_F(TimeLimits, DestroyingTheClientEndsAWaitAtOnce) {
  std::unique_ptr<Client> doomed(new Client(redis.make_client()));  // A Client cannot be moved.
  Lock holder(*doomed, "held"), waiter(*doomed, "k");
  holder.lock();
  redis.call({"SET", "k", "other-owner:1"});
  redis.after(1s, [&] { doomed.reset(); });
  const Duration taken = time_of([&] { EXPECT_EQ(waiter.acquire().code, LockErrc::closed); });
  EXPECT_LT(taken, 1s + kFewRoundTrips);
}

TEST_F(TimeLimits, NestedLockingDoesNotWaitForTheServer) {
  Lock lock = Lock::recursive(client, "k");
  const std::scoped_lock outer(lock);
  redis.server().pause();
  EXPECT_EQ(time_of([&] { const std::scoped_lock inner(lock); }), 0s);
}

TEST_F(TimeLimits, WatchdogKeepsMoreThanHalfOfTheTtl) {
  Lock lock(client, "k", short_lease);
  const std::scoped_lock guard(lock);
  for (int i = 0; i < 200; ++i) {
    redis.advance(10ms);
    ASSERT_GT(lock.valid_for(), 300ms) << i;
  }
}

TEST_F(TimeLimits, LeaseEndsOnTimeWhileTheServerIsPaused) {
  Lock lock(client, "k", short_lease);
  const std::scoped_lock guard(lock);
  redis.server().pause();
  redis.advance(lock.valid_for() - 1ms);
  EXPECT_TRUE(lock.held());
  redis.advance(1ms);
  EXPECT_FALSE(lock.held());
}

}  // namespace
}  // namespace holdfast::sim
