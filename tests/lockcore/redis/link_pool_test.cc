// Tests the pool of exclusive connections for locks that use WAIT.
#include "lockcore/src/redis/link_pool.h"

#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"
#include "tests/lockcore/manual_env.h"

namespace holdfast::test {
namespace {

TEST(Link, IsIdleOnceLatestCallCompletes) {
  Link link(std::make_shared<ManualClient>());
  EXPECT_TRUE(link.is_idle());
  const auto first = link.begin_call();
  const auto second = link.begin_call();
  link.end_call(first);
  EXPECT_FALSE(link.is_idle());
  link.end_call(second);
  EXPECT_TRUE(link.is_idle());
  link.begin_call();  // This call times out.
  const auto fourth = link.begin_call();
  EXPECT_FALSE(link.is_idle());
  link.end_call(fourth);  // Replies are ordered, so this also ends the third call.
  EXPECT_TRUE(link.is_idle());
}

// Wraps an Env and counts the exclusive connections opened.
class CountingEnv final : public Env {
 public:
  explicit CountingEnv(Env& world) : world_(world) {}
  Instant now() override { return world_.now(); }
  WallInstant wall_now() override { return world_.wall_now(); }
  void arm(Timer& timer, Instant until) override { world_.arm(timer, until); }
  void disarm(Timer& timer) noexcept override { world_.disarm(timer); }
  void spawn(Task<void> task, ThreadRole thread) override { world_.spawn(std::move(task), thread); }
  void random(std::span<std::byte> out) override { world_.random(out); }
  std::shared_ptr<RedisClient> connect(const Endpoint& endpoint, Role role) override {
    if (role == Role::exclusive) ++exclusive;
    return world_.connect(endpoint, role);
  }
  bool hit_failpoint(Failpoint point) override { return world_.hit_failpoint(point); }

  int exclusive = 0;

 private:
  Env& world_;
};

FullLockOptions waiting_options() {
  FullLockOptions options;
  options.ttl = 10s;
  options.request_timeout = 250ms;
  options.watchdog = false;
  options.replicas = 1;
  return options;
}

Task<void> lock_in_turn(Env& env, LockFixture& fixture, int times, Duration pause, int& opened) {
  CountingEnv counting(env);
  AsyncClient locks(counting, fixture.endpoints(), fixture.a);
  for (int time = 0; time < times; ++time) {
    const std::string key = kLock;
    const FullLockOptions options = waiting_options();
    const std::stop_token never;
    AcquireResult result = co_await locks.acquire(key, options, never);
    if (result.lease) {
      const ReleaseOutcome outcome = co_await result.lease->release();
      EXPECT_EQ(outcome, ReleaseOutcome::released);
    }
    opened = counting.exclusive;
    const Instant next = env.now() + pause;
    co_await Sleep(env, next);
  }
  // Keep `counting` alive, because background tasks may still use it.
  const Instant end = env.now() + 1h;
  co_await Sleep(env, end);
}

TEST(LinkPool, ConsecutiveLocksReuseConnection) {
  LockFixture fixture(1, 1);
  int opened = 0;
  fixture.world.process(kA).start(
      [&](Env& env) { return lock_in_turn(env, fixture, 5, 100ms, opened); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::acquired), 5u);
  EXPECT_EQ(opened, 1);
}

TEST(LinkPool, FailedAcquireReturnsConnection) {
  LockFixture fixture(1, 1);
  fixture.occupy(1);
  int opened = 0;
  fixture.world.process(kA).start(
      [&](Env& env) { return lock_in_turn(env, fixture, 5, 100ms, opened); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::acquire_failed), 5u);
  EXPECT_EQ(opened, 1);
}

TEST(LinkPool, DoesNotReuseConnectionWithPendingReply) {
  // Delay the reply to the release, so that the next acquire needs a new connection.
  LockFixture fixture(1, 1);
  int opened = 0;
  fixture.on_failpoint(kA, Failpoint::before_release, 1, [&fixture] {
    fixture.world.delay(kA, 1, Direction::to_client, 3s);
    fixture.at(fixture.now() + 600ms,
               [&fixture] { fixture.world.delay(kA, 1, Direction::to_client, 0s); });
    return FailpointAction::proceed;
  });
  fixture.world.process(kA).start([&](Env& env) {
    return [](Env& world, LockFixture& setup, int& count) -> Task<void> {
      CountingEnv counting(world);
      AsyncClient locks(counting, setup.endpoints(), setup.a);
      const std::string key = kLock;
      const FullLockOptions options = waiting_options();
      const std::stop_token never;
      AcquireResult first = co_await locks.acquire(key, options, never);
      const ReleaseOutcome unknown = co_await first.lease->release();
      EXPECT_EQ(unknown, ReleaseOutcome::unknown);
      const Instant later = world.now() + 1s;
      co_await Sleep(world, later);
      AcquireResult second = co_await locks.acquire(key, options, never);
      EXPECT_EQ(second.outcome, AcquireOutcome::acquired) << second.text;
      count = counting.exclusive;
      const Instant end = world.now() + 1h;
      co_await Sleep(world, end);
    }(env, fixture, opened);
  });
  fixture.run();
  EXPECT_EQ(opened, 2);
}

TEST(LinkPool, HeldLocksNeedNoConnectionEach) {
  LockFixture fixture(1, 1);
  int opened = 0;
  fixture.world.process(kA).start([&](Env& env) {
    return [](Env& world, LockFixture& setup, int& count) -> Task<void> {
      CountingEnv counting(world);
      AsyncClient locks(counting, setup.endpoints(), setup.a);
      const FullLockOptions options = waiting_options();
      const std::stop_token never;
      for (int round = 0; round < 3; ++round) {
        const std::string one = "jobs/1", other = "jobs/2";
        AcquireResult first = co_await locks.acquire(one, options, never);
        AcquireResult second = co_await locks.acquire(other, options, never);
        co_await first.lease->release();
        co_await second.lease->release();
      }
      count = counting.exclusive;
      const Instant end = world.now() + 1h;
      co_await Sleep(world, end);
    }(env, fixture, opened);
  });
  fixture.run();
  EXPECT_EQ(opened, 1);
}

class Pool : public testing::Test {
 protected:
  // An Env that creates ManualClients, which ManualEnv cannot do.
  class Connecting final : public Env {
   public:
    Instant now() override { return time; }
    WallInstant wall_now() override { return {}; }
    void arm(Timer&, Instant) override {}
    void disarm(Timer&) noexcept override {}
    void spawn(Task<void>, ThreadRole) override {}
    void random(std::span<std::byte>) override {}
    std::shared_ptr<RedisClient> connect(const Endpoint&, Role) override {
      clients.push_back(std::make_shared<ManualClient>());
      return clients.back();
    }
    std::size_t closed() const {
      return static_cast<std::size_t>(std::count_if(clients.begin(), clients.end(),
                                                    [](const auto& one) { return one->closed; }));
    }
    Instant time{};
    std::vector<std::shared_ptr<ManualClient>> clients;
  };
  std::vector<std::shared_ptr<Link>> take(std::size_t count) {
    std::vector<std::shared_ptr<Link>> links;
    while (links.size() < count) links.push_back(pool_.take());
    return links;
  }
  void put(std::vector<std::shared_ptr<Link>> links) {
    for (auto& link : links) pool_.put(std::move(link));
  }
  Connecting env_;
  Connector connector_{env_, {{"n1"}}};
  LinkPool pool_{connector_, 16};
};

TEST_F(Pool, ClosesConnectionsAboveIdleLimit) {
  put(take(LinkPool::kMaxIdle + 3));
  EXPECT_EQ(env_.closed(), 3u);
  take(LinkPool::kMaxIdle);
  EXPECT_EQ(env_.clients.size(), LinkPool::kMaxIdle + 3);
}

TEST_F(Pool, SharesTheLeastUsedConnectionAtItsLimit) {
  const auto links = take(16);
  for (const auto& link : links) link->users = link == links[5] ? 1 : 2;
  EXPECT_FALSE(pool_.has_spare());
  EXPECT_EQ(pool_.take(), links[5]);
  EXPECT_EQ(env_.clients.size(), 16u);
}

TEST_F(Pool, ClosesConnectionsAfterIdleTimeout) {
  put(take(4));
  // Use one connection at a time. The pool should return the same one every time.
  for (int second = 0; second < 61; ++second) {
    env_.time += 1s;
    put(take(1));
  }
  EXPECT_EQ(env_.closed(), 3u);
  EXPECT_EQ(env_.clients.size(), 4u);
}

TEST_F(Pool, ClosesConnectionWithPendingReply) {
  auto links = take(1);
  links[0]->begin_call();
  put(links);
  EXPECT_EQ(env_.closed(), 1u);
}

}  // namespace
}  // namespace holdfast::test
