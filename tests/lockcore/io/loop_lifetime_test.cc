// Loops that end before what uses them, and in forked children.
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
#include <holdfast/event_loop.h>
#include <holdfast/lock.h>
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

// Ends a child when the test is over.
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

// The child gets its own epoll and timer although no descriptor is free.
TEST(LoopLifetime, AlsoWhenTheParentHasNoDescriptorLeft) {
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
  alarm(60);  // ends a loop that nothing wakes any more
  loop->run(increment(*loop, client, reply));
  alarm(0);
  EXPECT_EQ(reply, Reply::number(2));
}

Task<void> fork_before_it_is_written(Env& env, std::shared_ptr<RedisClient> client, Reply& reply,
                                     pid_t& child) {
  co_await increment(env, client, reply);
  env.spawn(increment(env, client, reply), Lane::caller);
  const Instant now = env.now();
  co_await Sleep(env, now);  // the command is submitted meanwhile, in this turn of the loop
  child = fork();
}

TEST(LoopLifetime, AChildForkedByACoroutineSendsNothingOfItsParents) {
  LiveServer redis;
  EventLoop loop;
  Reply reply;
  pid_t child = -1;
  loop.spawn(
      fork_before_it_is_written(loop, loop.connect(redis.by_port(), Role::commands), reply, child),
      Lane::caller);
  loop.run();
  end_child(child);
  EXPECT_EQ(reply, Reply::number(2));
  EXPECT_EQ(ask(redis, {"GET", "n"}), Reply::bulk("2"));
}

struct Deaf final : Observer {
  void on_event(const LockEvent& /*event*/) override {}
};

Task<void> take(LockClient& locks, std::shared_ptr<Lease>& lease) {
  AcquireResult result = co_await locks.acquire("k", patient(), std::stop_token());
  lease = std::move(result.lease);
}

Task<void> use(Env& env, Lease& lease) {
  const Instant later = env.now() + 1h;
  const bool lost = co_await lease.lost_or(later);
  EXPECT_TRUE(lost);
  const bool extended = co_await lease.extend();
  EXPECT_FALSE(extended);
  const ReleaseOutcome outcome = co_await lease.release();
  EXPECT_EQ(outcome, ReleaseOutcome::unknown);
}

TEST(LoopLifetime, AForkedChildHasNoneOfItsParentsLeases) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  LockClient locks(loop, {redis.by_port()}, observer);
  loop.run(take(locks, lease));
  const pid_t child = fork();
  if (child == 0) _exit(lease->held() ? 1 : 0);
  int status = 0;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0) << "the child says that it holds the lock";
  EXPECT_TRUE(lease->held());
}

TEST(LoopLifetime, ALeaseThatOutlivesItsLoopIsLost) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  {
    EventLoop loop;
    LockClient locks(loop, {redis.by_port()}, observer);
    loop.run(take(locks, lease));
    ASSERT_TRUE(lease && lease->held());
  }
  EXPECT_FALSE(lease->held());
  EXPECT_EQ(lease->loss(), LossReason::released);
  EventLoop other;
  other.run(use(other, *lease));
}

Task<void> give_back(Lease& lease, std::optional<ReleaseOutcome>& outcome) {
  const ReleaseOutcome released = co_await lease.release();
  outcome = released;
}

Task<void> wait_for_loss(Env& env, std::shared_ptr<Lease> lease, bool& told) {
  const Instant later = env.now() + 1h;
  told = co_await lease->lost_or(later);
}

TEST(LoopLifetime, AfterAStopTheLoopGoesOnWithItsLeases) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  LockClient locks(loop, {redis.by_port()}, observer);
  loop.run(take(locks, lease));
  ASSERT_TRUE(lease);
  bool told = false;
  loop.spawn(wait_for_loss(loop, lease, told), Lane::caller);
  std::thread other([&loop] { loop.stop(); });
  loop.run();
  other.join();
  EXPECT_TRUE(lease->held());
  EXPECT_FALSE(told);
  EXPECT_EQ(ask(redis, {"EXISTS", "k"}), Reply::number(1));
  std::optional<ReleaseOutcome> outcome;
  loop.spawn(give_back(*lease, outcome), Lane::caller);
  loop.run();
  EXPECT_EQ(outcome, ReleaseOutcome::released);
  EXPECT_TRUE(told);
  EXPECT_EQ(ask(redis, {"EXISTS", "k"}), Reply::number(0));
}

Task<void> take_briefly(LockClient& locks, std::shared_ptr<Lease>& lease) {
  LockOptions options = patient();
  options.ttl = 1s;
  options.request_timeout = 500ms;  // within the ttl
  options.wait = 1h;
  AcquireResult result = co_await locks.acquire("k", options, std::stop_token());
  lease = std::move(result.lease);
}

// Nobody renews it then, and it must not say that it is held.
TEST(LoopLifetime, ALeaseEndsInTimeThoughItsLoopWasStopped) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  EventLoop loop;
  LockClient locks(loop, {redis.by_port()}, observer);
  loop.run(take_briefly(locks, lease));
  ASSERT_TRUE(lease);
  loop.stop();
  loop.run();
  std::this_thread::sleep_for(lease->valid_until() - loop.now());
  EXPECT_FALSE(lease->held());
  std::optional<ReleaseOutcome> outcome;
  loop.run(give_back(*lease, outcome));
  EXPECT_EQ(outcome, ReleaseOutcome::already_expired);
}

TEST(LoopLifetime, AStoppedLoopEndsAlsoWithOwnersAndWaitersInIt) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  std::shared_ptr<Lease> never;
  bool told = false;
  {
    EventLoop loop;
    LockClient locks(loop, {redis.by_port()}, observer);
    loop.run(take(locks, lease));
    ASSERT_TRUE(lease);
    loop.spawn(wait_for_loss(loop, lease, told), Lane::caller);
    loop.spawn(take_briefly(locks, never), Lane::caller);
    std::thread other([&loop] {
      std::this_thread::sleep_for(50ms);  // the waiter has asked, and sleeps or listens
      loop.stop();
    });
    loop.run();
    other.join();
    EXPECT_TRUE(lease->held());
  }
  EXPECT_FALSE(lease->held());
  EXPECT_FALSE(never);
  EXPECT_FALSE(told);
}

Task<void> take_and_lose(LockClient& locks, std::shared_ptr<Lease>& lease) {
  LockOptions options = patient();
  options.max_hold = 1ms;
  AcquireResult result = co_await locks.acquire("k", options, std::stop_token());
  lease = std::move(result.lease);
  const Instant later = lease->valid_until() + 1h;
  const bool lost = co_await lease->lost_or(later);
  EXPECT_TRUE(lost);
}

TEST(LoopLifetime, SoIsOneThatWasLostBefore) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<Lease> lease;
  {
    EventLoop loop;
    LockClient locks(loop, {redis.by_port()}, observer);
    loop.run(take_and_lose(locks, lease));
  }
  EXPECT_EQ(lease->loss(), LossReason::max_hold);
  EventLoop other;
  other.run(use(other, *lease));
}

Task<void> take_and_let_go(std::unique_ptr<LockClient>& locks) {
  LockOptions options = patient();
  options.ttl = 24h;
  options.watchdog = false;
  const AcquireResult result = co_await locks->acquire("k", options, std::stop_token());
  EXPECT_TRUE(result.lease) << result.text;
  locks.reset();
}

// run() ends when nobody has anything to do any more: for leases and servers of no one there is
// nothing left to watch.
TEST(LoopLifetime, ALoopEndsWithItsLastLeaseAndClient) {
  LiveServer redis;
  Deaf observer;
  EventLoop loop;
  auto locks = std::make_unique<LockClient>(loop, std::vector{redis.by_port()}, observer);
  watch_load(*locks, 24h);
  loop.spawn(take_and_let_go(locks), Lane::caller);
  const Instant begin = loop.now();
  loop.run();
  EXPECT_LT(loop.now() - begin, 1min);
}

Task<void> take_all(LockClient& locks, std::shared_ptr<LeaseSet>& leases) {
  const std::vector<std::string> keys = {"k", "l"};
  AcquireAllResult result = co_await acquire_all(locks, keys, patient(), std::stop_token());
  leases = std::move(result.leases);
}

Task<void> release(std::shared_ptr<LeaseSet> leases, ReleaseOutcome& outcome) {
  outcome = co_await leases->release();
}

TEST(LoopLifetime, SoAreSeveralTogether) {
  LiveServer redis;
  Deaf observer;
  std::shared_ptr<LeaseSet> leases;
  {
    EventLoop loop;
    LockClient locks(loop, {redis.by_port()}, observer);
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
