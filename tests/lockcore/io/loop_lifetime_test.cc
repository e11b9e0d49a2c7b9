// Tests an EventLoop that is stopped, destroyed before its leases, or inherited through fork().
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include <holdfast/acquire_all.h>
#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>
#include <holdfast/server_load.h>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

Task<void> increment(Env& env, std::shared_ptr<RedisClient> client, Reply& reply) {
  const Instant deadline = env.now() + 10s;
  Command command = {"INCR", "n"};
  CallResult result = co_await Call(*client, std::move(command), deadline);
  reply = std::move(result.reply);
}

// In the child, exits. In the parent, waits for the child and checks that it exited normally.
void end_child(pid_t child) {
  if (child == 0) _exit(0);
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_TRUE(WIFEXITED(status)) << status;
}

TEST(LoopLifetime, AForkedChildMayDestroyTheLoop) {
  LiveServer redis;
  auto loop = std::make_unique<EventLoop>();
  const auto client = loop->connect(redis.by_port(), Role::commands);
  Reply reply;
  loop->run(increment(*loop, client, reply));
  const pid_t child = fork();
  if (child == 0) {
    loop->run(increment(*loop, client, reply));
    loop.reset();
  }
  end_child(child);
  loop->run(increment(*loop, client, reply));
  EXPECT_EQ(reply, Reply::number(2));
}

TEST(LoopLifetime, ForkedChildMayDestroyTheLoopAtDescriptorLimit) {
  LiveServer redis;
  auto loop = std::make_unique<EventLoop>();
  const auto client = loop->connect(redis.by_port(), Role::commands);
  Reply reply;
  loop->run(increment(*loop, client, reply));
  std::vector<int> taken;
  rlimit usual{};
  getrlimit(RLIMIT_NOFILE, &usual);
  rlimit few = usual;
  few.rlim_cur = 64;
  setrlimit(RLIMIT_NOFILE, &few);
  for (int fd = dup(0); fd >= 0; fd = dup(0)) taken.push_back(fd);
  const pid_t child = fork();
  if (child == 0) loop.reset();
  end_child(child);
  for (const int fd : taken) close(fd);
  setrlimit(RLIMIT_NOFILE, &usual);
  alarm(60);  // Kills the test if the loop hangs.
  loop->run(increment(*loop, client, reply));
  alarm(0);
  EXPECT_EQ(reply, Reply::number(2));
}

Task<void> fork_before_it_is_written(Env& env, std::shared_ptr<RedisClient> client, Reply& reply,
                                     pid_t& child) {
  co_await increment(env, client, reply);
  env.spawn(increment(env, client, reply), ThreadRole::caller);
  const Instant now = env.now();
  co_await Sleep(env, now);  // Lets the spawned task submit its command in this iteration.
  child = fork();
}

TEST(LoopLifetime, ForkedChildDoesNotSendParentsBufferedCommands) {
  LiveServer redis;
  EventLoop loop;
  Reply reply;
  pid_t child = -1;
  loop.spawn(
      fork_before_it_is_written(loop, loop.connect(redis.by_port(), Role::commands), reply, child),
      ThreadRole::caller);
  loop.run();
  end_child(child);
  EXPECT_EQ(reply, Reply::number(2));
  EXPECT_EQ(query(redis, {"GET", "n"}), Reply::bulk("2"));
}

Task<void> take(AsyncClient& locks, std::shared_ptr<Lease>& lease) {
  AcquireResult result = co_await locks.acquire("k", relaxed_options(), std::stop_token());
  lease = std::move(result.lease);
}

Task<void> use(Env& env, Lease& lease) {
  const Instant later = env.now() + 1h;
  const bool lost = co_await lease.wait_lost_until(later);
  EXPECT_TRUE(lost);
  const bool extended = co_await lease.extend();
  EXPECT_FALSE(extended);
  const ReleaseOutcome outcome = co_await lease.release();
  EXPECT_EQ(outcome, ReleaseOutcome::unknown);
}

TEST(LoopLifetime, AForkedChildHasNoneOfItsParentsLeases) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  loop.run(take(locks, lease));
  const pid_t child = fork();
  if (child == 0) _exit(lease->held() ? 1 : 0);
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0) << "held() is true in the child";
  EXPECT_TRUE(lease->held());
}

TEST(LoopLifetime, ALeaseThatOutlivesItsLoopIsLost) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  {
    EventLoop loop;
    AsyncClient locks(loop, {redis.by_port()}, observer);
    loop.run(take(locks, lease));
    ASSERT_TRUE(lease && lease->held());
  }
  EXPECT_FALSE(lease->held());
  EXPECT_EQ(lease->loss(), LossReason::released);
  EventLoop other;
  other.run(use(other, *lease));
}

Task<void> release_lease(Lease& lease, std::optional<ReleaseOutcome>& outcome) {
  const ReleaseOutcome released = co_await lease.release();
  outcome = released;
}

Task<void> wait_for_loss(Env& env, std::shared_ptr<Lease> lease, bool& notified) {
  const Instant later = env.now() + 1h;
  notified = co_await lease->wait_lost_until(later);
}

TEST(LoopLifetime, LeasesSurviveStopAndRestart) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  loop.run(take(locks, lease));
  ASSERT_TRUE(lease);
  bool notified = false;
  loop.spawn(wait_for_loss(loop, lease, notified), ThreadRole::caller);
  std::thread other([&loop] { loop.stop(); });
  loop.run();
  other.join();
  EXPECT_TRUE(lease->held());
  EXPECT_FALSE(notified);
  EXPECT_EQ(query(redis, {"EXISTS", "k"}), Reply::number(1));
  std::optional<ReleaseOutcome> outcome;
  loop.spawn(release_lease(*lease, outcome), ThreadRole::caller);
  loop.run();
  EXPECT_EQ(outcome, ReleaseOutcome::released);
  EXPECT_TRUE(notified);
  EXPECT_EQ(query(redis, {"EXISTS", "k"}), Reply::number(0));
}

Task<void> take_briefly(AsyncClient& locks, std::shared_ptr<Lease>& lease) {
  LockOptions options = relaxed_options();
  options.ttl = 1s;
  options.request_timeout = 500ms;  // Must be shorter than the TTL.
  options.wait = 1h;
  AcquireResult result = co_await locks.acquire("k", options, std::stop_token());
  lease = std::move(result.lease);
}

// A stopped loop renews nothing, so held() must become false based on the clock alone.
TEST(LoopLifetime, LeaseExpiresWhileLoopIsStopped) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  AsyncClient locks(loop, {redis.by_port()}, observer);
  loop.run(take_briefly(locks, lease));
  ASSERT_TRUE(lease);
  loop.stop();
  loop.run();
  std::this_thread::sleep_for(lease->valid_until() - loop.now());
  EXPECT_FALSE(lease->held());
  std::optional<ReleaseOutcome> outcome;
  loop.run(release_lease(*lease, outcome));
  EXPECT_EQ(outcome, ReleaseOutcome::already_expired);
}

TEST(LoopLifetime, LoopCanBeDestroyedWithOwnersAndWaiters) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  std::shared_ptr<Lease> never;
  bool notified = false;
  {
    EventLoop loop;
    AsyncClient locks(loop, {redis.by_port()}, observer);
    loop.run(take(locks, lease));
    ASSERT_TRUE(lease);
    loop.spawn(wait_for_loss(loop, lease, notified), ThreadRole::caller);
    loop.spawn(take_briefly(locks, never), ThreadRole::caller);
    std::thread other([&loop] {
      std::this_thread::sleep_for(50ms);  // Lets the waiter make its first attempt.
      loop.stop();
    });
    loop.run();
    other.join();
    EXPECT_TRUE(lease->held());
  }
  EXPECT_FALSE(lease->held());
  EXPECT_FALSE(never);
  EXPECT_FALSE(notified);
}

Task<void> take_and_lose(AsyncClient& locks, std::shared_ptr<Lease>& lease) {
  LockOptions options = relaxed_options();
  options.max_hold = 1ms;
  AcquireResult result = co_await locks.acquire("k", options, std::stop_token());
  lease = std::move(result.lease);
  const Instant later = lease->valid_until() + 1h;
  const bool lost = co_await lease->wait_lost_until(later);
  EXPECT_TRUE(lost);
}

TEST(LoopLifetime, LostLeaseMayOutliveItsLoop) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<Lease> lease;
  {
    EventLoop loop;
    AsyncClient locks(loop, {redis.by_port()}, observer);
    loop.run(take_and_lose(locks, lease));
  }
  EXPECT_EQ(lease->loss(), LossReason::max_hold);
  EventLoop other;
  other.run(use(other, *lease));
}

Task<void> take_and_let_go(std::unique_ptr<AsyncClient>& locks) {
  LockOptions options = relaxed_options();
  options.ttl = 24h;
  options.watchdog = false;
  const AcquireResult result = co_await locks->acquire("k", options, std::stop_token());
  EXPECT_TRUE(result.lease) << result.text;
  locks.reset();
}

// The watchdog and load-polling tasks must exit once their Lease and AsyncClient are destroyed.
TEST(LoopLifetime, RunReturnsAfterLastLeaseAndClientAreDestroyed) {
  LiveServer redis;
  IgnoreEvents observer;
  EventLoop loop;
  auto locks = std::make_unique<AsyncClient>(loop, std::vector{redis.by_port()}, observer);
  watch_load(*locks, 24h);
  loop.spawn(take_and_let_go(locks), ThreadRole::caller);
  loop.run();
  EXPECT_EQ(locks, nullptr);
}

Task<void> take_all(AsyncClient& locks, std::shared_ptr<LeaseSet>& leases) {
  const std::vector<std::string> keys = {"k", "l"};
  AcquireAllResult result = co_await acquire_all(locks, keys, relaxed_options(), std::stop_token());
  leases = std::move(result.leases);
}

Task<void> release(std::shared_ptr<LeaseSet> leases, ReleaseOutcome& outcome) {
  outcome = co_await leases->release();
}

TEST(LoopLifetime, LeaseSetThatOutlivesItsLoopIsLost) {
  LiveServer redis;
  IgnoreEvents observer;
  std::shared_ptr<LeaseSet> leases;
  {
    EventLoop loop;
    AsyncClient locks(loop, {redis.by_port()}, observer);
    loop.run(take_all(locks, leases));
    ASSERT_TRUE(leases && leases->held());
  }
  EXPECT_FALSE(leases->held());
  EventLoop other;
  auto outcome = ReleaseOutcome::released;
  other.run(release(leases, outcome));
  EXPECT_EQ(outcome, ReleaseOutcome::unknown);
}

}  // namespace
}  // namespace holdfast::test
