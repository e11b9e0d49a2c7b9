// Tests that no time limit of Lock ends early: wait, unavailable_timeout and max_hold.
// tests/sim/unit_testing/time_limits_test.cc tests that none ends late.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using test::becomes_true;
using test::LiveServer;
using test::query;
using test::relaxed_options;

std::string dead_address() { return "127.0.0.1:" + std::to_string(test::free_port()); }

struct Refusal {
  std::error_code code = {};  // Unset if the lock was acquired.
  std::string text = {};
  steady_clock::duration after = {};
};

Refusal refusal_of(Lock& lock) {
  const auto begin = steady_clock::now();
  try {
    lock.lock();
  } catch (const LockError& error) {
    return {error.code(), error.what(), steady_clock::now() - begin};
  }
  lock.unlock();
  return {};
}

TEST(LockTimeouts, LockHonorsUnavailableTimeout) {
  Client client({.nodes = {dead_address()}});
  Lock lock(client, "k", {.unavailable_timeout = 300ms});
  const Refusal refusal = refusal_of(lock);
  EXPECT_EQ(refusal.code, LockErrc::unreachable) << refusal.text;
  EXPECT_GE(refusal.after, 300ms);
}

TEST(LockTimeouts, UnavailableTimeoutCountsFromEachThreadsCall) {
  Client client({.nodes = {dead_address()}});
  Lock lock(client, "k", {.unavailable_timeout = 1s});
  std::vector<std::future<Refusal>> threads;
  for (int i = 0; i < 10; ++i) {
    threads.push_back(std::async(std::launch::async, [&] { return refusal_of(lock); }));
    std::this_thread::sleep_for(50ms);
  }
  for (auto& thread : threads) {
    const Refusal refusal = thread.get();
    EXPECT_EQ(refusal.code, LockErrc::unreachable) << refusal.text;
    EXPECT_GE(refusal.after, 1s);
  }
}

TEST(LockTimeouts, QueuedLockTimesOutWhileAnotherThreadKeepsRetrying) {
  Client client({.nodes = {dead_address()}});
  Lock lock(client, "k");
  std::atomic<bool> goes_on = true;
  std::thread other([&] {
    EXPECT_FALSE(lock.try_lock_for(15s));
    goes_on = false;
  });
  std::this_thread::sleep_for(50ms);
  const Refusal refusal = refusal_of(lock);
  EXPECT_EQ(refusal.code, LockErrc::unreachable) << refusal.text;
  EXPECT_TRUE(goes_on);
  other.join();
}

TEST(LockTimeouts, UnavailableTimeoutDoesNotApplyToContention) {
  LiveServer redis;
  query(redis, {"SET", "k", "other-owner:1"});
  Client client({.nodes = {redis.address()}});
  LockOptions options = relaxed_options();
  options.unavailable_timeout = 100ms;
  Lock lock(client, "k", options);
  std::vector<std::future<Refusal>> threads;
  for (int i = 0; i < 3; ++i) {
    threads.push_back(std::async(std::launch::async, [&] { return refusal_of(lock); }));
  }
  std::this_thread::sleep_for(600ms);
  query(redis, {"DEL", "k"});
  for (auto& thread : threads) EXPECT_EQ(thread.get().text, "");
}

TEST(LockTimeouts, QueuedThreadReportsTheAcquiringThreadsLastFailure) {
  LiveServer redis;
  query(redis, {"SET", "k", "other-owner:1"});
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", {.retry = 2ms});
  std::thread other([&] {
    lock.lock();
    lock.unlock();
  });
  const auto reports = [&lock](LockErrc code, const char* what) {
    const LockResult failure = lock.acquire_for(0s);
    return failure.code == code && failure.text.starts_with("another thread is acquiring") &&
           failure.text.find(what) != std::string::npos;
  };
  EXPECT_TRUE(becomes_true([&] { return reports(LockErrc::taken, "held by another owner"); }));
  redis.kill_hard();
  EXPECT_TRUE(becomes_true([&] { return reports(LockErrc::unreachable, "refused"); }));
  redis.start();
  other.join();
}

TEST(LockTimeouts, WaitContinuesInRedisAfterTheQueue) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  std::thread other([&] {
    const auto begin = steady_clock::now();
    EXPECT_FALSE(lock.try_lock_for(3s));
    const auto waited = steady_clock::now() - begin;
    EXPECT_GE(waited, 3s);
  });
  std::this_thread::sleep_for(2500ms);
  query(redis, {"SET", "k", "other-owner:1"});
  lock.unlock();
  other.join();
}

TEST(LockTimeouts, MaxHoldLetsAnotherClientAcquire) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Client next({.nodes = {redis.address()}});
  Lock lock(client, "k", {.ttl = 1s, .request_timeout = 300ms, .max_hold = 1500ms});
  std::promise<LossReason> notified;
  lock.on_lost([&](LossReason reason) { notified.set_value(reason); });
  const auto begin = steady_clock::now();
  lock.lock();
  const std::stop_token lost = lock.lost();
  Lock other(next, "k", relaxed_options());
  EXPECT_TRUE(other.try_lock_for(20s));
  EXPECT_GE(steady_clock::now() - begin, 1500ms) << "renewed until then";
  EXPECT_FALSE(lock.held());
  std::future<LossReason> reason = notified.get_future();
  ASSERT_EQ(reason.wait_for(20s), std::future_status::ready);
  EXPECT_EQ(reason.get(), LossReason::max_hold);
  EXPECT_TRUE(becomes_true([&] { return lost.stop_requested(); }));
  lock.unlock();
  EXPECT_TRUE(other.held());
}

}  // namespace
}  // namespace holdfast
