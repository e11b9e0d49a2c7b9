// Tests the blocking API (Client and Lock) against real Redis servers.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/support/finding.h"
#include "tests/support/sanitizers.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using test::LiveServer;
using test::query;
using test::relaxed_options;

LockOptions short_lease() {
  LockOptions options;
  options.ttl = 600ms;
  options.retry = 5ms;
  options.request_timeout = 250ms;
  return options;
}

bool wait_until(const std::function<bool()>& condition, Duration timeout = 10s) {
  const auto give_up = steady_clock::now() + timeout;
  while (!condition()) {
    if (steady_clock::now() > give_up) return false;
    std::this_thread::sleep_for(1ms);
  }
  return true;
}

// The standard's TimedLockable requirements ([thread.req.lockable.timed]).
template <class L>
concept TimedLockable = requires(L lock, steady_clock::duration time, steady_clock::time_point at,
                                 std::chrono::system_clock::time_point wall) {
  { lock.lock() } -> std::same_as<void>;
  lock.unlock();
  { lock.try_lock() } -> std::same_as<bool>;
  { lock.try_lock_for(time) } -> std::same_as<bool>;
  { lock.try_lock_until(at) } -> std::same_as<bool>;
  { lock.try_lock_until(wall) } -> std::same_as<bool>;
};
static_assert(TimedLockable<Lock>);
static_assert(std::is_base_of_v<std::system_error, LockError>);
static_assert(!std::is_copy_constructible_v<Lock> && std::is_nothrow_move_constructible_v<Lock>);

// Guards against a bug like https://github.com/sewenew/redis-plus-plus/issues/563.
TEST(BlockingLock, WorksWithStandardLockGuards) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  {
    const std::scoped_lock guard(lock);
    EXPECT_TRUE(lock.held());
    EXPECT_GT(lock.valid_for(), 25s);
    EXPECT_EQ(query(redis, {"EXISTS", "k"}), Reply::number(1));
  }
  EXPECT_FALSE(lock.held());
  EXPECT_EQ(lock.valid_for(), 0s);
  EXPECT_EQ(query(redis, {"EXISTS", "k"}), Reply::number(0));
  {
    std::unique_lock guard(lock, 1s);
    EXPECT_TRUE(guard.owns_lock());
  }
  std::unique_lock guard(lock, std::try_to_lock);
  EXPECT_TRUE(guard.owns_lock());
  guard.unlock();
  EXPECT_TRUE(guard.try_lock_until(std::chrono::system_clock::now() + 1s));
  EXPECT_EQ(guard.release()->unlock().outcome, ReleaseOutcome::released);
}

TEST(BlockingLock, ContendedLockFailsWithTaken) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Client other({.nodes = {redis.address()}});
  Lock first(client, "k", relaxed_options());
  Lock second(other, "k", relaxed_options());
  const std::scoped_lock guard(first);
  const LockResult failure = second.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::taken);
  EXPECT_NE(failure.text.find("another owner"), std::string::npos) << failure.text;
  const auto begin = steady_clock::now();
  EXPECT_FALSE(second.try_lock_for(50ms));
  EXPECT_GE(steady_clock::now() - begin, 50ms);
  EXPECT_FALSE(second.try_lock_for(1us)) << "a timeout shorter than a round trip means one attempt";
  EXPECT_FALSE(second.try_lock_for(-1h));
  EXPECT_FALSE(second.try_lock_until(steady_clock::time_point::min()));
  EXPECT_FALSE(second.try_lock_until(std::chrono::sys_days::min()));
  EXPECT_FALSE(second.held());

  LockOptions bounded = relaxed_options();
  bounded.wait = 50ms;
  Lock third(other, "k", bounded);
  try {
    third.lock();
    FAIL();
  } catch (const LockError& error) {
    EXPECT_EQ(error.code(), LockErrc::taken);
    EXPECT_EQ(error.code(), std::errc::resource_unavailable_try_again);
    EXPECT_NE(std::string(error.what()).find("lock 'k'"), std::string::npos) << error.what();
  }
}

TEST(BlockingLock, TimeoutShorterThanRoundTripStillMakesOneAttempt) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock_for(1ns));
  lock.unlock();
}

TEST(BlockingLock, MaximumTimeoutsDoNotOverflow) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock_until(std::chrono::sys_days::max()));
  lock.unlock();
  EXPECT_TRUE(lock.try_lock_for(std::chrono::years::max()));
  lock.unlock();
  query(redis, {"SET", "k", "other-owner:1", "PX", "300"});
  EXPECT_TRUE(lock.try_lock_until(steady_clock::time_point::max()));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
}

TEST(BlockingLock, LockWaitsForAnotherClientToRelease) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Client other({.nodes = {"unix:" + redis.by_socket().unix_path}});
  Lock first(client, "k", relaxed_options());
  Lock second(other, "k", relaxed_options());
  first.lock();
  std::atomic<bool> released = false;
  std::thread waiter([&] {
    second.lock();
    EXPECT_TRUE(released);
    second.unlock();
  });
  std::this_thread::sleep_for(50ms);
  released = true;
  first.unlock();
  waiter.join();
}

bool has_ipv6() {
  const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_addr = in6addr_loopback;
  const bool bound = bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
  if (fd >= 0) close(fd);
  return bound;
}

TEST(BlockingLock, ConnectsOverIpv6) {
  if (!has_ipv6()) GTEST_SKIP() << "this machine has no IPv6 loopback";
  LiveServer redis({"--bind", "127.0.0.1", "::1"});
  Client client({.nodes = {"[::1]:" + std::to_string(redis.by_port().port)}});
  Lock lock(client, "k", relaxed_options());
  ASSERT_TRUE(lock.try_lock());
  EXPECT_EQ(query(redis, {"EXISTS", "k"}), Reply::number(1));
  const std::string connections = query(redis, {"CLIENT", "LIST"}).text;
  EXPECT_NE(connections.find("addr=[::1]:"), std::string::npos) << connections;
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
}

// Guards against a bug like https://github.com/redis/redis-py/issues/384.
TEST(BlockingLock, ThreadsThatShareAnObjectExcludeEachOther) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  int inside = 0;  // Deliberately not atomic: the lock must synchronize the threads.
  int total = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([&] {
      for (int round = 0; round < 25; ++round) {
        const std::scoped_lock guard(lock);
        EXPECT_EQ(++inside, 1) << test::kFinding;
        ++total;
        --inside;
      }
    });
  }
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(total, 200);
}

TEST(BlockingLock, ThreadsWithSeparateLocksShareOneConnection) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  std::atomic<int> pairs = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 16; ++i) {
    threads.emplace_back([&, i] {
      Lock lock(client, "k" + std::to_string(i), relaxed_options());
      for (int round = 0; round < 100; ++round) {
        lock.lock();
        EXPECT_TRUE(lock.held());
        if (lock.unlock().outcome == ReleaseOutcome::released) ++pairs;
      }
    });
  }
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(pairs, 1600);
  const std::string connections = query(redis, {"CLIENT", "LIST"}).text;
  EXPECT_EQ(std::count(connections.begin(), connections.end(), '\n'), 2) << connections;
}

TEST(BlockingLock, StdLockTakesSeveralWithoutDeadlock) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  std::atomic<int> transfers = 0;
  const auto transfer = [&](const std::string& from, const std::string& to) {
    for (int round = 0; round < 20; ++round) {
      Lock one(client, from, relaxed_options());
      Lock two(client, to, relaxed_options());
      const std::scoped_lock both(one, two);
      EXPECT_TRUE(one.held() && two.held());
      ++transfers;
    }
  };
  std::thread there([&] { transfer("a", "b"); });
  std::thread back([&] { transfer("b", "a"); });
  there.join();
  back.join();
  EXPECT_EQ(transfers, 40);
  EXPECT_EQ(query(redis, {"DBSIZE"}), Reply::number(0));
}

TEST(BlockingLock, LeaseIsRenewedInTheBackground) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  const std::scoped_lock guard(lock);
  for (int i = 0; i < 20; ++i) {
    std::this_thread::sleep_for(100ms);
    ASSERT_TRUE(lock.held()) << i;
  }
}

TEST(BlockingLock, ExtendRestoresTheFullTtl) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  LockOptions options;
  options.ttl = 2s;
  options.request_timeout = 1s;
  options.watchdog = false;
  Lock lock(client, "k", options);
  lock.lock();
  std::this_thread::sleep_for(300ms);
  EXPECT_LT(lock.valid_for(), 1700ms);
  const auto begin = steady_clock::now();
  EXPECT_TRUE(lock.extend());
  const Duration left = lock.valid_for();
  EXPECT_GT(left + (steady_clock::now() - begin), 1900ms);
  query(redis, {"DEL", "k"});
  EXPECT_FALSE(lock.extend());
  EXPECT_FALSE(lock.held());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::already_expired);
}

TEST(BlockingLock, FencingTokensGrow) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  LockOptions options = relaxed_options();
  options.fencing = true;
  Lock lock(client, "k", options);
  std::int64_t last = 0;
  for (int i = 0; i < 3; ++i) {
    const std::scoped_lock guard(lock);
    EXPECT_GT(lock.fencing_token(), last);
    last = lock.fencing_token();
  }
  EXPECT_THROW(static_cast<void>(lock.fencing_token()), LockError);
}

struct Losses {
  std::mutex mutex;
  std::vector<LossReason> reasons;
  std::thread::id thread;
  std::size_t count() {
    const std::lock_guard lock(mutex);
    return reasons.size();
  }
  void operator()(LossReason reason) {
    const std::lock_guard lock(mutex);
    reasons.push_back(reason);
    thread = std::this_thread::get_id();
  }
};

TEST(BlockingLock, LossCallbackRunsOnceOnABackgroundThread) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  Losses losses;
  lock.on_lost(std::ref(losses));
  EXPECT_THROW(static_cast<void>(lock.lost()), LockError) << "an unlocked Lock cannot be lost";
  lock.lock();
  std::thread::id stopped_on;
  const std::stop_callback on_stop(lock.lost(), [&] { stopped_on = std::this_thread::get_id(); });
  query(redis, {"SET", "k", "thief"});
  ASSERT_TRUE(wait_until([&] { return losses.count() == 1; }));
  EXPECT_FALSE(lock.held());
  EXPECT_TRUE(lock.lost().stop_requested());
  EXPECT_EQ(losses.reasons.at(0), LossReason::stolen);
  EXPECT_EQ(stopped_on, losses.thread);
  EXPECT_NE(stopped_on, std::this_thread::get_id());

  Losses later;
  lock.on_lost(std::ref(later));  // The lease is already lost, so this fires immediately.
  EXPECT_TRUE(wait_until([&] { return later.count() == 1; }));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::not_owner);
  EXPECT_EQ(query(redis, {"GET", "k"}), Reply::bulk("thief"));
  EXPECT_EQ(losses.count(), 1u);
}

// The notifier thread is blocked in another lock's callback. Calling lost() must not run the
// pending stop callbacks on the calling thread.
TEST(BlockingLock, LostDoesNotRunStopCallbacks) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock other(client, "other", short_lease());
  Lock lock(client, "k", short_lease());
  std::promise<void> in_callback;
  std::promise<void> go_on;
  other.on_lost([&](LossReason) {
    in_callback.set_value();
    go_on.get_future().wait();
  });
  other.lock();
  lock.lock();
  std::atomic<bool> stopped = false;
  std::thread::id stopped_on;
  const std::stop_callback on_stop(lock.lost(), [&] {
    stopped_on = std::this_thread::get_id();
    stopped = true;
  });
  query(redis, {"SET", "other", "thief"});
  in_callback.get_future().wait();
  query(redis, {"SET", "k", "thief"});
  ASSERT_TRUE(wait_until([&] { return !lock.held(); }));
  std::this_thread::sleep_for(20ms);
  EXPECT_TRUE(lock.lost().stop_possible());
  EXPECT_FALSE(stopped);
  go_on.set_value();
  ASSERT_TRUE(wait_until([&] { return stopped.load(); }));
  EXPECT_NE(stopped_on, std::this_thread::get_id());
  EXPECT_TRUE(lock.lost().stop_requested());
}

TEST(BlockingLock, LeaseExpiresWhileServerIsPaused) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  Losses losses;
  lock.on_lost(std::ref(losses));
  lock.lock();
  redis.freeze();
  EXPECT_TRUE(wait_until([&] { return !lock.held(); }, 5s));
  ASSERT_TRUE(wait_until([&] { return losses.count() == 1; }));
  EXPECT_EQ(losses.reasons.at(0), LossReason::expired);
  redis.thaw();
  EXPECT_FALSE(lock.held()) << "expiry must be final";
  lock.unlock();
  EXPECT_TRUE(lock.try_lock_for(5s));
  EXPECT_TRUE(lock.held());
  lock.unlock();
}

// Blocks the loop when the first renewal is confirmed, until the test has seen the lease expire.
struct BlockingObserver final : Observer {
  std::atomic<bool> seen_over = false;
  void on_event(const LockEvent& event) override {
    if (event.kind == LockEvent::Kind::valid_until_moved) seen_over.wait(false);
  }
};

TEST(BlockingLock, RenewalAfterObservedExpiryStillReportsLoss) {
  LiveServer redis;
  BlockingObserver observer;
  Client client({.nodes = {redis.address()}, .observer = &observer});
  Lock lock(client, "k", short_lease());
  Losses losses;
  lock.on_lost(std::ref(losses));
  lock.lock();
  const std::stop_token lost = lock.lost();
  EXPECT_TRUE(wait_until([&] { return !lock.held(); }));
  observer.seen_over = true;
  observer.seen_over.notify_all();
  EXPECT_TRUE(wait_until([&] { return losses.count() == 1; }));
  EXPECT_TRUE(lost.stop_requested());
  EXPECT_FALSE(lock.held());
  const auto gone = [&redis] { return query(redis, {"EXISTS", "k"}) == Reply::number(0); };
  EXPECT_TRUE(wait_until(gone, 3s)) << "the lost lease is still being renewed";
  lock.unlock();
}

// Another client can acquire the lock right after the restart, so the loss must be detected before
// the next scheduled renewal, ten seconds later.
TEST(BlockingLock, RestartWithoutDataIsDetectedOnReconnect) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  redis.kill_hard();
  redis.start();
  EXPECT_TRUE(wait_until([&] { return !lock.held(); }, 6s));
  lock.unlock();
}

// Guards against a bug like https://github.com/swarthy/redis-semaphore/issues/205.
TEST(BlockingLock, UnlockIsNotReportedAsLoss) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  Losses losses;
  lock.on_lost(std::ref(losses));
  lock.lock();
  const std::stop_token lost = lock.lost();
  lock.unlock();
  std::this_thread::sleep_for(30ms);
  EXPECT_EQ(losses.count(), 0u);
  EXPECT_FALSE(lost.stop_requested());
}

// Guards against a bug like https://github.com/go-redsync/redsync/issues/94.
TEST(BlockingLock, ReportsUnreachableUntilServerRestarts) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  lock.lock();
  lock.unlock();
  redis.kill_hard();
  std::this_thread::sleep_for(20ms);
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::unreachable);
  redis.start();
  EXPECT_TRUE(lock.try_lock_for(5s));
  lock.unlock();
}

// At maxclients, Redis sends an error to each new connection and closes it.
TEST(BlockingLock, ReportsMaxclientsError) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  const std::string clients = query(redis, {"INFO", "clients"}).text;
  const std::string field = "connected_clients:";
  const int connected = std::stoi(clients.substr(clients.find(field) + field.size()));
  query(redis, {"CONFIG", "SET", "maxclients", std::to_string(connected - 1)});
  Client late({.nodes = {redis.address()}});
  Lock other(late, "k", relaxed_options());
  const LockResult failure = other.acquire_for(300ms);
  EXPECT_FALSE(failure);
  EXPECT_NE(failure.text.find("max number of clients reached"), std::string::npos) << failure.text;
  lock.unlock();
}

// The call may be running the loop for other threads, and its task refers to the thread's stack.
TEST(BlockingLock, CancelledThreadFinishesItsCallFirst) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  lock.lock();
  lock.unlock();
  redis.freeze();
  std::atomic<bool> returned = false;
  std::thread caller([&] {
    Lock own(client, "other", short_lease());
    EXPECT_FALSE(own.try_lock_for(300ms));
    int before = 0;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before);  // Let the thread exit normally.
    returned = true;
  });
  std::this_thread::sleep_for(50ms);
  pthread_cancel(caller.native_handle());
  caller.join();
  EXPECT_TRUE(returned);
  redis.thaw();
  EXPECT_TRUE(lock.try_lock_for(10s));
  lock.unlock();
}

// A cancelled thread must not block the threads queued behind it.
TEST(BlockingLock, CancelledThreadLeavesTheQueue) {
  if (test::kAddressSanitizer)
    GTEST_SKIP() << "AddressSanitizer reports false positives after pthread_cancel";
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  lock.lock();
  std::thread waits_for_ever([&] { lock.lock(); });
  std::thread waits_long([&] { static_cast<void>(lock.try_lock_for(1h)); });
  std::this_thread::sleep_for(50ms);
  for (std::thread* waiter : {&waits_for_ever, &waits_long}) {
    pthread_cancel(waiter->native_handle());
    waiter->join();
  }
  lock.unlock();
  EXPECT_TRUE(lock.try_lock_for(10s));
  lock.unlock();
}

// lock() waits indefinitely for another owner, but not for unreachable nodes.
TEST(BlockingLock, LockGivesUpOnNodesThatStayDown) {
  Client client({.nodes = {"127.0.0.1:" + std::to_string(test::free_port())}});
  Lock lock(client, "k", short_lease());
  try {
    lock.lock();
    FAIL() << "acquired a lock without a server";
  } catch (const LockError& error) {
    EXPECT_EQ(error.code(), LockErrc::unreachable) << error.what();
  }
}

// Returns true if a connection exists other than those that this test uses for CLIENT commands.
bool has_another_client(const LiveServer& redis) {
  std::istringstream clients(query(redis, {"CLIENT", "LIST", "TYPE", "normal"}).text);
  for (std::string client; std::getline(clients, client);) {
    if (client.find(" cmd=client") == client.npos) return true;
  }
  return false;
}

TEST(BlockingLock, ReconnectsInBackgroundAfterServerClosesConnection) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  Lock lock(client, "k", short_lease());
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(lock.try_lock()) << i;
    lock.unlock();
    query(redis, {"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
    EXPECT_TRUE(wait_until([&] { return has_another_client(redis); }));
  }
}

TEST(BlockingLock, RedlockToleratesTwoPausedNodesOfFive) {
  std::vector<std::unique_ptr<LiveServer>> nodes;
  ClientOptions options;
  for (int i = 0; i < 5; ++i) {
    nodes.push_back(std::make_unique<LiveServer>());
    options.nodes.push_back(nodes.back()->address());
  }
  options.deployment.durable_nodes = true;  // Otherwise newly started nodes would not vote.
  Client client(options);
  EXPECT_TRUE(client.warnings().empty());
  Lock lock(client, "k", short_lease());
  ASSERT_TRUE(lock.try_lock_for(5s));
  lock.unlock();
  nodes[0]->freeze();
  nodes[3]->freeze();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(lock.try_lock());
    EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  }
  lock.lock();
  std::this_thread::sleep_for(1s);
  EXPECT_TRUE(lock.held()) << "renewed by three";
  nodes[1]->freeze();
  EXPECT_TRUE(wait_until([&] { return !lock.held(); }, 5s));
  for (auto& node : nodes) node->thaw();
  lock.unlock();
}

TEST(BlockingLock, AuthenticatesAndReportsRejectedCredentials) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all"});
  query(redis, {"CONFIG", "SET", "requirepass", "hidden"});
  Client by_user({.nodes = {redis.address()}, .user = "ada", .password = "secret"});
  Lock lock(by_user, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock());
  lock.unlock();
  Client by_password({.nodes = {redis.address()}, .password = "hidden"});
  Lock other(by_password, "k", relaxed_options());
  EXPECT_TRUE(other.try_lock());
  other.unlock();
  Client wrong({.nodes = {redis.address()}, .user = "ada", .password = "guess"});
  Lock refused(wrong, "k", short_lease());
  const LockResult failure = refused.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_NE(failure.text.find("WRONGPASS"), std::string::npos) << failure.text;
  Client stranger({.nodes = {redis.address()}});
  Lock unknown(stranger, "k", short_lease());
  const LockResult second = unknown.acquire_for(0s);
  EXPECT_FALSE(second);
  EXPECT_EQ(second.code, LockErrc::refused);
  EXPECT_NE(second.text.find("NOAUTH"), std::string::npos) << second.text;
}

// The symlink stands in for a DNS name or proxy that is updated after a failover.
TEST(BlockingLock, ReconnectsWhenMasterBecomesReplica) {
  LiveServer old_master;
  LiveServer new_master;
  const std::string path = old_master.by_socket().unix_path;
  // Both servers have just started, so the second looks like the first after a restart.
  Client client({.nodes = {"unix:" + path}, .deployment = {.wait_after_restart = false}});
  Lock lock(client, "k", relaxed_options());
  ASSERT_TRUE(lock.try_lock());
  lock.unlock();
  std::filesystem::remove(path);
  std::filesystem::create_symlink(new_master.by_socket().unix_path, path);
  const std::string port = std::to_string(new_master.by_port().port);
  query(old_master, {"REPLICAOF", "127.0.0.1", port});
  EXPECT_TRUE(lock.try_lock_for(10s));
  EXPECT_TRUE(query(new_master, {"EXISTS", "k"}).is_integer(1));
  lock.unlock();
}

TEST(BlockingLock, AuthenticatesUserWithoutPassword) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "ada", "on", "nopass", "~*", "+@all"});
  query(redis, {"ACL", "SETUSER", "default", "off"});
  Client client({.nodes = {redis.address()}, .user = "ada"});
  Lock lock(client, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock());
  lock.unlock();
}

// Without this message, the next attempt would only report that another owner holds the key.
TEST(BlockingLock, RejectedReleaseReportsServerError) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  LockOptions options;
  options.ttl = 2s;
  Lock lock(client, "k", options);
  ASSERT_TRUE(lock.try_lock());
  query(redis, {"ACL", "SETUSER", "default", "-eval", "-evalsha"});
  const UnlockResult result = lock.unlock();
  EXPECT_EQ(result.outcome, ReleaseOutcome::unknown);
  EXPECT_NE(result.text.find("NOPERM"), std::string::npos) << result.text;
}

// An ACL change must take effect without restarting the client.
TEST(BlockingLock, NodeVotesOnceInfoIsAllowed) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "-info"});
  Client client({.nodes = {redis.address()}, .deployment = {.durable_nodes = false}});
  LockOptions options = relaxed_options();
  options.ttl = 100ms;
  options.request_timeout = 90ms;
  Lock lock(client, "k", options);
  const LockResult failure = lock.acquire_for(300ms);
  EXPECT_FALSE(failure);
  EXPECT_NE(failure.text.find("NOPERM"), std::string::npos) << failure.text;
  query(redis, {"ACL", "SETUSER", "default", "+info"});
  EXPECT_TRUE(lock.try_lock_for(10s));
  lock.unlock();
}

}  // namespace
}  // namespace holdfast
