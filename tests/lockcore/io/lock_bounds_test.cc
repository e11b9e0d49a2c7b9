// For how long a Lock is waited for and held, and what is said of it meanwhile.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/blocking_lock.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using test::ask;
using test::becomes_true;
using test::LiveServer;
using test::patient;

std::string nobody() { return "127.0.0.1:" + std::to_string(test::free_port()); }

struct Refusal {
  std::error_code code = {};  // none: it has got the lock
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

TEST(LockBounds, PatienceIsThatOfTheOptions) {
  Client client({.nodes = {nobody()}});
  Lock lock(client, "k", {.unavailable_timeout = 300ms});
  const Refusal refusal = refusal_of(lock);
  EXPECT_EQ(refusal.code, LockErrc::unreachable) << refusal.text;
  EXPECT_GE(refusal.after, 300ms);
  EXPECT_LT(refusal.after, 8s) << "without the option it is 10 s";
}

// Those behind it in the line would else begin to count when it has given up.
TEST(LockBounds, PatienceCountsFromTheCallOfEachThread) {
  Client client({.nodes = {nobody()}});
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
    EXPECT_LT(refusal.after, 6s);
  }
}

TEST(LockBounds, LockGivesUpOnNodesThatStayDownThoughAnotherThreadGoesOn) {
  Client client({.nodes = {nobody()}});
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

// Somebody has the lock: that is no reason to give up, for whoever tries and for those behind.
TEST(LockBounds, PatienceIsNotForOwners) {
  LiveServer redis;
  ask(redis, {"SET", "k", "somebody-else:1"});
  Client client({.nodes = {redis.address()}});
  LockOptions options = patient();
  options.unavailable_timeout = 100ms;
  Lock lock(client, "k", options);
  std::vector<std::future<Refusal>> threads;
  for (int i = 0; i < 3; ++i) {
    threads.push_back(std::async(std::launch::async, [&] { return refusal_of(lock); }));
  }
  std::this_thread::sleep_for(600ms);
  ask(redis, {"DEL", "k"});
  for (auto& thread : threads) EXPECT_EQ(thread.get().text, "");
}

TEST(LockBounds, WhoFindsAnotherThreadTryingIsToldWhatThatOneWasTold) {
  LiveServer redis;
  ask(redis, {"SET", "k", "somebody-else:1"});
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", {.retry = 2ms});
  std::thread other([&] {
    lock.lock();
    lock.unlock();
  });
  const auto is_told = [&lock](const char* what) {
    EXPECT_FALSE(lock.try_lock());
    const std::string text = lock.last_text();
    return text.find("another thread is trying") != text.npos && text.find(what) != text.npos;
  };
  EXPECT_TRUE(becomes_true([&] { return is_told("held by another owner"); })) << lock.last_text();
  EXPECT_EQ(lock.last_outcome(), AcquireOutcome::taken);
  redis.kill_hard();
  EXPECT_TRUE(becomes_true([&] { return is_told("refused"); })) << lock.last_text();
  EXPECT_EQ(lock.last_outcome(), AcquireOutcome::unreachable);
  redis.start();
  other.join();
}

TEST(LockBounds, TheWaitIsNotGrantedAgainBehindTheLine) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", patient());
  lock.lock();
  std::thread other([&] {
    const auto begin = steady_clock::now();
    EXPECT_FALSE(lock.try_lock_for(3s));
    const auto waited = steady_clock::now() - begin;
    EXPECT_GE(waited, 3s);
    EXPECT_LT(waited, 5s) << "2.5 s behind the other thread, then 3 s for the other owner";
  });
  std::this_thread::sleep_for(2500ms);
  ask(redis, {"SET", "k", "somebody-else:1"});
  lock.unlock();
  other.join();
}

TEST(LockBounds, MaxHoldLosesItToOthers) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Client next({.nodes = {redis.address()}});
  Lock lock(client, "k", {.ttl = 1s, .request_timeout = 300ms, .max_hold = 1500ms});
  std::promise<LossReason> told;
  lock.on_lost([&](LossReason reason) { told.set_value(reason); });
  const auto begin = steady_clock::now();
  lock.lock();
  const std::stop_token lost = lock.lost();
  Lock other(next, "k", patient());
  EXPECT_TRUE(other.try_lock_for(20s)) << other.last_text();
  EXPECT_GE(steady_clock::now() - begin, 1500ms) << "renewed until then";
  EXPECT_FALSE(lock.held());
  std::future<LossReason> reason = told.get_future();
  ASSERT_EQ(reason.wait_for(20s), std::future_status::ready);
  EXPECT_EQ(reason.get(), LossReason::max_hold);
  EXPECT_TRUE(becomes_true([&] { return lost.stop_requested(); }));
  lock.unlock();
  EXPECT_TRUE(other.held());
}

}  // namespace
}  // namespace holdfast
