// Tests LockGuard, and waits that a std::stop_token cancels.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <stop_token>
#include <thread>

#include <holdfast/lock.h>

#include "tests/lockcore/io/forked_child.h"
#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

class Guards : public testing::Test {
 protected:
  bool exists(const char* key) const { return query(redis, {"EXISTS", key}).is_integer(1); }

  LiveServer redis;
  std::optional<Client> client{std::in_place, ClientOptions{.nodes = {redis.address()}}};
  Lock lock{*client, "k", relaxed_options()};
};
using StopTokens = Guards;

TEST_F(Guards, AnyThreadCanExtendAndRelease) {
  LockGuard guard(lock);
  EXPECT_THROW(lock.unlock(), LockError);
  std::thread([moved = std::move(guard)]() mutable {
    EXPECT_TRUE(moved.held());
    EXPECT_TRUE(moved.extend());
    EXPECT_EQ(moved.release(), ReleaseOutcome::released);
    EXPECT_FALSE(moved || moved.held() || moved.extend() || moved.lost().stop_possible());
    EXPECT_THROW(moved.release(), LockError);
  }).join();
  EXPECT_FALSE(exists("k"));
}

TEST_F(Guards, CreatingThreadWaitsInsteadOfReportingADeadlock) {
  Lock same_key(*client, "k", relaxed_options());
  for (Lock* next : {&lock, &same_key}) {
    const std::jthread worker([guard = LockGuard(lock)] { std::this_thread::sleep_for(30ms); });
    EXPECT_NO_THROW(next->lock());
    next->unlock();
  }
}

TEST_F(Guards, OutliveTheirLockAndReleaseOnAssignment) {
  LockGuard guard;
  {
    Lock local(*client, "local", {.request_timeout = 5s, .fencing = true});
    ASSERT_TRUE(local.try_lock());
    guard = LockGuard(local, std::adopt_lock);
  }
  EXPECT_TRUE(guard.held() && exists("local"));
  EXPECT_GT(guard.fencing_token(), 0);
  guard = LockGuard(lock);
  EXPECT_FALSE(exists("local"));

  const std::stop_token lost = guard.lost();
  client.reset();
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_FALSE(guard.held());
}

TEST_F(Guards, RejectALockThatIsNotHeldOrIsRecursive) {
  EXPECT_THROW(LockGuard(lock, std::adopt_lock), LockError);
  Lock recursive = Lock::recursive(*client, "r", relaxed_options());
  EXPECT_THROW(LockGuard{recursive}, LockError);
  EXPECT_FALSE(exists("r"));
}

TEST_F(Guards, ReleaseNothingInAForkedChild) {
  LockGuard guard(lock);
  EXPECT_EQ(in_child([&] { return guard.held() || guard.release() != ReleaseOutcome::unknown; }),
            0);
  EXPECT_EQ(guard.release(), ReleaseOutcome::released);
}

// Returns the result of lock(stop), where the stop is requested during the call.
bool lock_until_stopped(Lock& lock) {
  std::stop_source source;
  auto locked = std::async(std::launch::async, [&] { return lock.lock(source.get_token()); });
  EXPECT_EQ(locked.wait_for(50ms), std::future_status::timeout);
  source.request_stop();
  return locked.get();
}

TEST_F(StopTokens, CancelAWaitInRedisOrBehindAnotherThread) {
  LockOptions options = relaxed_options();
  options.retry = 1h;
  Lock same_key(*client, "k", options);
  Lock several = Lock::all_of(*client, {"j", "k"}, options);
  lock.lock();
  for (Lock* waiter : {&same_key, &several, &lock}) {
    EXPECT_FALSE(lock_until_stopped(*waiter));
    EXPECT_EQ(to_string(waiter->last_outcome()), "cancelled");
  }
  EXPECT_EQ(lock.release(), ReleaseOutcome::released);
  EXPECT_TRUE(several.try_lock_for(10s)) << several.last_text();
}

TEST_F(StopTokens, CancelAWaitForAServerThatIsDown) {
  redis.kill_hard();
  Lock patient(*client, "k", {.unavailable_timeout = 1h});
  EXPECT_FALSE(lock_until_stopped(patient));
}

TEST_F(StopTokens, ThatAreAlreadyStoppedPreventTheAttempt) {
  std::stop_source source;
  source.request_stop();
  EXPECT_FALSE(LockGuard(lock, source.get_token()));
  EXPECT_FALSE(exists("k"));
}

TEST_F(Guards, TicketPassesThreadsThatWaitForTheSameLock) {
  Client handler({.nodes = {redis.address()}});
  LockOptions options = relaxed_options();
  options.fencing = true;
  Lock sent(handler, "order", options), shared(*client, "order", options);
  std::atomic<int> inside = 0;
  const auto work = [&] {
    EXPECT_EQ(++inside, 1);
    std::this_thread::sleep_for(1ms);
    EXPECT_TRUE(shared.held());
    --inside;
    shared.unlock();
    std::this_thread::sleep_for(2ms);
  };
  const auto compete = [&](const std::stop_token& stop) {
    while (shared.lock(stop)) work();
  };

  const std::jthread one(compete), two(compete);
  for (int i = 0; i < 100; ++i) {
    const std::string ticket = LockGuard(sent).hand_over();
    ASSERT_EQ(shared.take_over(ticket), TakeOverOutcome::acquired) << shared.last_text();
    work();
    EXPECT_EQ(shared.take_over(ticket), TakeOverOutcome::used);
  }
}

}  // namespace
}  // namespace holdfast::test
