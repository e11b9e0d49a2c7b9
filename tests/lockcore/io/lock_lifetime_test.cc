// Tests awkward destruction orders of Client and Lock, and fork(). Run these under the sanitizers
// to detect leaks and use-after-free.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/forked_child.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/support/sanitizers.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::in_child;
using test::LiveServer;
using test::query;
using test::relaxed_options;

// Returns options that renew every 7 ms, so that a renewal is nearly always in progress.
LockOptions busy() {
  LockOptions options;
  options.ttl = 20ms;
  options.request_timeout = 15ms;
  return options;
}

bool exists(const LiveServer& redis, const std::string& key) {
  return query(redis, {"EXISTS", key}) == Reply::number(1);
}

TEST(LockLifetime, ADestroyedLockIsReleased) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  {
    Lock lock(client, "k", relaxed_options());
    lock.lock();
    EXPECT_TRUE(exists(redis, "k"));
  }
  EXPECT_FALSE(exists(redis, "k"));
}

TEST(LockLifetime, LockCanBeDestroyedDuringRenewal) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  int acquired = 0;
  for (int round = 0; round < 100; ++round) {
    std::optional<Lock> lock;
    lock.emplace(client, "k" + std::to_string(round), busy());
    if (!lock->try_lock()) continue;  // The short lease can fail on a slow host.
    ++acquired;
    std::this_thread::sleep_for(std::chrono::microseconds(150 * (round % 100)));
    lock.reset();
  }
  EXPECT_GT(acquired, 0) << "no round destroyed a lock that was held";
}

TEST(LockLifetime, DestroyingClientLosesAndReleasesItsLocks) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  Lock lock(*client, "k", relaxed_options());
  Lock other(*client, "other", relaxed_options());
  std::atomic<int> notified = 0;
  std::optional<LossReason> reason;
  lock.on_lost([&](LossReason why) {
    reason = why;
    ++notified;
  });
  lock.lock();
  const std::stop_token lost = lock.lost();
  client.reset();
  EXPECT_FALSE(lock.held());
  EXPECT_EQ(lock.valid_for(), 0s);
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_EQ(notified, 1);
  EXPECT_EQ(reason, LossReason::released);
  EXPECT_FALSE(exists(redis, "k"));
  EXPECT_FALSE(lock.extend());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::lost);
  EXPECT_FALSE(other.try_lock());
  try {
    other.lock();
    FAIL();
  } catch (const LockError& error) {
    EXPECT_EQ(error.code(), LockErrc::closed);
  }
}

TEST(LockLifetime, DestroyingClientDoesNotRepeatALossCallback) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  Lock lock(*client, "k", relaxed_options());
  std::vector<LossReason> notified;  // Written only by the notifier thread, which ~Client joins.
  lock.on_lost([&](LossReason why) { notified.push_back(why); });
  lock.lock();
  query(redis, {"DEL", "k"});
  EXPECT_FALSE(lock.extend());
  client.reset();
  EXPECT_EQ(notified, std::vector{LossReason::quorum_lost});
}

TEST(LockLifetime, DestroyingClientFailsCallsInProgress) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  Lock holder(*client, "k", relaxed_options());
  holder.lock();
  std::vector<std::unique_ptr<Lock>> locks;
  std::vector<std::thread> threads;
  std::atomic<int> closed = 0;
  for (int i = 0; i < 4; ++i) {
    locks.push_back(std::make_unique<Lock>(*client, "k", relaxed_options()));
    threads.emplace_back([&, lock = locks.back().get()] {
      try {
        lock->lock();
      } catch (const LockError& error) {
        if (error.code() == LockErrc::closed) ++closed;
      }
    });
  }
  std::this_thread::sleep_for(30ms);
  client.reset();
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(closed, 4);
}

TEST(LockLifetime, DestroyingClientFailsQueuedThreads) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  Lock lock(*client, "k", relaxed_options());
  lock.lock();
  std::atomic<bool> ended = false;
  std::thread other([&] {
    EXPECT_THROW(lock.lock(), LockError);
    ended = true;
  });
  std::this_thread::sleep_for(30ms);
  client.reset();
  EXPECT_TRUE(test::becomes_true([&] { return ended.load(); }));
  lock.unlock();
  other.join();
}

TEST(LockLifetime, ClientCanBeDestroyedDuringRenewal) {
  LiveServer redis;
  for (int round = 0; round < 30; ++round) {
    std::optional<Client> client;
    client.emplace(ClientOptions{.nodes = {redis.address()}});
    std::vector<std::unique_ptr<Lock>> locks;
    for (int i = 0; i < 5; ++i) {
      locks.push_back(
          std::make_unique<Lock>(*client, std::to_string(round) + "/" + std::to_string(i), busy()));
      locks.back()->on_lost([](LossReason) {});
      static_cast<void>(locks.back()->try_lock_for(10ms));
    }
    std::this_thread::sleep_for(std::chrono::microseconds(500 * round));
    client.reset();
    for (const auto& lock : locks) EXPECT_FALSE(lock->held());
  }
}

TEST(LockLifetime, DestructorWaitsForRunningCallback) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  std::atomic<bool> inside = false;
  std::atomic<bool> over = false;
  {
    Lock lock(client, "k", busy());
    lock.on_lost([&](LossReason) {
      inside = true;
      std::this_thread::sleep_for(50ms);
      over = true;
    });
    while (!lock.try_lock()) {
    }
    redis.freeze();
    while (!inside) std::this_thread::sleep_for(1ms);
    redis.thaw();
  }
  EXPECT_TRUE(over);
}

// Races the removal of the callback against the loss. The spin count varies the timing.
TEST(LockLifetime, RemovedCallbackIsNeverCalled) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  EventLoop loop;
  for (int round = 0; round < 200; ++round) {
    Lock lock(client, "k", relaxed_options());
    std::atomic<bool> taken_away = false;
    std::atomic<bool> called_late = false;
    std::atomic<bool> extending = false;
    lock.on_lost([&](LossReason) {
      std::this_thread::sleep_for(300us);
      if (taken_away) called_late = true;
    });
    lock.lock();
    Reply reply;
    loop.run(test::send_command(loop, redis.by_port(), {"DEL", "k"}, reply));
    std::thread other([&] {
      while (!extending) {
      }
      for (volatile int spin = 0; spin < 2000 * (round % 200);) spin = spin + 1;
      lock.on_lost({});
      taken_away = true;
    });
    extending = true;
    static_cast<void>(lock.extend());
    other.join();
    std::this_thread::sleep_for(1ms);
    EXPECT_FALSE(called_late) << round;
    lock.unlock();
  }
}

TEST(LockLifetime, CallbackMayDestroyTheClient) {
  LiveServer redis;
  auto client = std::make_unique<Client>(ClientOptions{.nodes = {redis.address()}});
  Lock lock(*client, "k", relaxed_options());
  std::atomic<bool> destroyed = false;
  lock.lock();
  lock.on_lost([&](LossReason) {
    client.reset();
    destroyed = true;
  });
  query(redis, {"SET", "k", "thief"});
  EXPECT_FALSE(lock.extend());
  while (!destroyed) std::this_thread::sleep_for(1ms);
  EXPECT_FALSE(lock.held());
}

// Guards against a bug like https://github.com/CERT-Polska/Artemis/issues/2632.
TEST(LockLifetime, ForkedChildHoldsNoLockAndDoesNotAffectParent) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  std::optional<Lock> lock;
  lock.emplace(*client, "k", relaxed_options());
  lock->lock();
  const int code = in_child([&] {
    if (lock->held() || lock->valid_for() > 0s) return 1;
    if (lock->extend().code != LockErrc::forked) return 2;
    const std::function<void()> acquires[] = {[&] { lock->lock(); },
                                              [&] { static_cast<void>(lock->try_lock_for(1s)); },
                                              [&] { static_cast<void>(lock->acquire()); },
                                              [&] { static_cast<void>(lock->take_over("")); }};
    for (const auto& acquire : acquires) {
      try {
        acquire();
        return 3;
      } catch (const LockError& error) {
        if (error.code() != LockErrc::forked) return 4;
      }
    }
    lock->unlock();
    lock.reset();
    client.reset();
    return 0;
  });
  EXPECT_EQ(code, 0);
  EXPECT_TRUE(lock->held());
  EXPECT_TRUE(lock->extend()) << "the parent's connection and threads must still work";
  EXPECT_EQ(lock->unlock().outcome, ReleaseOutcome::released);
}

// The notifier thread does not exist in the child, so the callback would never finish there.
TEST(LockLifetime, AForkedChildDoesNotWaitForACallbackOfTheParent) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  std::atomic<bool> inside = false;
  std::atomic<bool> go_on = false;
  Lock lock(client, "k", relaxed_options());
  lock.on_lost([&](LossReason) {
    inside = true;
    while (!go_on) std::this_thread::sleep_for(1ms);
  });
  lock.lock();
  query(redis, {"DEL", "k"});
  static_cast<void>(lock.extend());
  while (!inside) std::this_thread::sleep_for(1ms);
  const int code = in_child([&] {
    lock.on_lost({});
    return lock.lost().stop_possible() ? 1 : 0;
  });
  EXPECT_EQ(code, 0);
  go_on = true;
}

TEST(LockLifetime, ForkedChildCanCreateItsOwnClient) {
  if (test::kNoThreadsAfterFork != nullptr) GTEST_SKIP() << test::kNoThreadsAfterFork;
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  const int code = in_child([&] {
    Client own({.nodes = {redis.address()}});
    Lock mine(own, "child", relaxed_options());
    mine.lock();
    if (!mine.held()) return 1;
    Lock rival(own, "k", relaxed_options());
    if (rival.try_lock()) return 2;
    return 0;
  });
  EXPECT_EQ(code, 0);
  EXPECT_TRUE(lock.held());
  EXPECT_FALSE(exists(redis, "child"));
}

// This matches the behaviour of an exception that escapes from a std::thread.
TEST(LockLifetime, ThrowingCallbackTerminatesTheProcess) {
  if (test::kThreadSanitizer) GTEST_SKIP() << "ThreadSanitizer cannot start threads after fork()";
  LiveServer redis;
  const auto throw_when_lost = [&redis] {
    Client client({.nodes = {redis.address()}});
    Lock lock(client, "k", relaxed_options());
    lock.on_lost([](LossReason) { throw std::runtime_error("by the callback"); });
    lock.lock();
    query(redis, {"DEL", "k"});
    static_cast<void>(lock.extend());
    std::this_thread::sleep_for(10s);
  };
  EXPECT_DEATH(throw_when_lost(), "by the callback");
}

// Like a daemon, the worker closes what it inherited and opens its own files under the same
// numbers.
TEST(LockLifetime, DescriptorsThatAChildReusesAreNeverTouched) {
  LiveServer redis;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address()}});
  Lock lock(*client, "k", relaxed_options());
  lock.lock();
  auto loop = std::make_unique<EventLoop>();
  Reply reply;
  loop->run(test::send_command(*loop, redis.by_port(), {"PING"}, reply));

  constexpr int kFiles = 64;
  const auto count_touched = [] {
    int touched = 0;
    for (int file = 3; file < kFiles; ++file) touched += lseek(file, 0, SEEK_CUR) != file ? 1 : 0;
    return touched;
  };
  const int touched = in_child([&] {
    closefrom(3);
    for (int file = 3; file < kFiles; ++file) lseek(memfd_create("own", 0), file, SEEK_SET);
    if (const int in_grandchild = in_child(count_touched)) return in_grandchild;
    lock.unlock();
    client.reset();
    loop->post([] {});
    loop->run_due();
    loop->run(test::send_command(*loop, redis.by_socket(), {"PING"}, reply));
    loop.reset();
    return count_touched();
  });
  EXPECT_EQ(touched, 0);
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
}

// The client keeps reconnecting to the dead node, so its set of polled sockets keeps changing.
TEST(LockLifetime, ForkIsSafeWhileOtherThreadsLock) {
  LiveServer redis;
  LiveServer second;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {redis.address(), second.address(), "127.0.0.1:1"},
                               .deployment = {.durable_nodes = true}});
  LockOptions options = relaxed_options();
  std::atomic<bool> stop = false;
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; ++i) {
    threads.emplace_back([&, i] {
      Lock lock(*client, std::to_string(i), options);
      while (!stop) {
        const std::scoped_lock guard(lock);
        EXPECT_TRUE(lock.held());
      }
    });
  }
  for (int round = 0; round < 20; ++round) {
    const int code = in_child([&] {
      client.reset();
      return 0;
    });
    EXPECT_EQ(code, 0) << round;
  }
  stop = true;
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(query(redis, {"DBSIZE"}), Reply::number(0));
}

}  // namespace
}  // namespace holdfast
