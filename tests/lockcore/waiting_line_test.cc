// Many who wait for one lock by one client.
#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

constexpr int kCrowd = 20;

LockOptions waits_for(Duration wait) {
  LockOptions options;
  options.ttl = 30s;
  options.request_timeout = 250ms;
  options.watchdog = false;
  options.durable_nodes = true;
  options.wait = wait;
  return options;
}

struct Waiter {
  std::optional<LockOptions> options = {};  // instead of the crowd's
  AcquireOutcome outcome = AcquireOutcome::invalid;
  Duration ended{};
  int place = 0;  // of those who got it
};

class Crowd {
 public:
  Crowd(LockLab& lab, LockOptions options) : lab_(lab), options_(options) {
    lab.world.process(kA).start([this](Env& env) { return begin(env, *this); });
  }

  std::vector<Waiter> waiters = std::vector<Waiter>(kCrowd);
  std::stop_source stop;  // of the first and of the second

 private:
  // 10 ms apart.
  static Task<void> begin(Env& env, Crowd& crowd) {
    const Instant first = env.now() + 100ms;
    co_await Sleep(env, first);
    LockClient locks(env, crowd.lab_.endpoints(), crowd.lab_.a);
    for (std::size_t i = 0; i < crowd.waiters.size(); ++i) {
      env.spawn(wait(env, crowd, locks, i), ThreadRole::caller);
      const Instant next = env.now() + 10ms;
      co_await Sleep(env, next);
    }
    const Instant always = env.now() + 1h;
    co_await Sleep(env, always);
  }
  static Task<void> wait(Env& env, Crowd& crowd, LockClient& locks, std::size_t which) {
    Waiter& waiter = crowd.waiters[which];
    const std::stop_token stopped = which < 2 ? crowd.stop.get_token() : std::stop_token();
    const std::string key = kLock;
    const LockOptions options = waiter.options.value_or(crowd.options_);
    AcquireResult result = co_await locks.acquire(key, options, stopped);
    waiter.outcome = result.outcome;
    waiter.ended = crowd.lab_.now();
    if (!result.lease) co_return;
    waiter.place = ++crowd.served_;
    const Instant done = env.now() + 5ms;
    co_await Sleep(env, done);
    co_await result.lease->release();
  }

  LockLab& lab_;
  const LockOptions options_;
  int served_ = 0;
};

UsePlan holder(Duration work) {
  UsePlan plan;
  plan.options = waits_for(0s);
  plan.work = work;
  return plan;
}

TEST(WaitingLine, AsksTheNodesAsOftenAsOneWaiter) {
  LockLab lab(1);
  lab.play(lab.b, holder(10s));
  Crowd crowd(lab, waits_for(5s));
  lab.run();
  for (const Waiter& waiter : crowd.waiters) {
    EXPECT_EQ(waiter.outcome, AcquireOutcome::taken);
    EXPECT_GE(waiter.ended, 5100ms);
    EXPECT_LT(waiter.ended, 5400ms);
  }
  // One every 200 ms, and each waiter's own when its time is over. Without the line: 500.
  EXPECT_GT(lab.a.count(Kind::attempt_sent), 15u);
  EXPECT_LT(lab.a.count(Kind::attempt_sent), 80u);
}

TEST(WaitingLine, HasTheLockInTheOrderOfItsCalls) {
  for (const std::size_t nodes : {1u, 3u}) {
    LockLab lab(nodes);
    lab.play(lab.b, holder(1s));
    Crowd crowd(lab, waits_for(20s));
    lab.run();
    int place = 0;
    for (const Waiter& waiter : crowd.waiters) EXPECT_EQ(waiter.place, ++place) << nodes;
    EXPECT_LT(crowd.waiters.back().ended, 3s) << nodes;
  }
}

TEST(WaitingLine, GoesOnWhenTheFirstIsStopped) {
  LockLab lab(1);
  lab.play(lab.b, holder(1s));
  Crowd crowd(lab, waits_for(20s));
  lab.at(500ms, [&crowd] { crowd.stop.request_stop(); });
  lab.run();
  for (std::size_t i = 0; i < 2; ++i) {
    EXPECT_EQ(crowd.waiters[i].outcome, AcquireOutcome::cancelled);
    EXPECT_LT(crowd.waiters[i].ended, 600ms);
  }
  EXPECT_EQ(crowd.waiters[2].place, 1);
  EXPECT_EQ(crowd.waiters.back().place, kCrowd - 2);
}

// Nobody hears of the release: who comes then is not kept by the long pause of the first.
TEST(WaitingLine, IsPassedByWhoFindsTheLockFreeWhereItPolls) {
  LockLab lab(1);
  lab.play(lab.b, holder(150ms));
  LockOptions options = waits_for(60s);
  options.wake = Wake::poll;
  options.retry = 10s;
  Crowd crowd(lab, options);
  lab.run();
  EXPECT_GT(crowd.waiters.front().ended, 4s);
  EXPECT_LT(crowd.waiters.back().ended, 1s);
}

// Each from its own call on, not one after the other.
TEST(WaitingLine, LosesItsPatienceAtOnceWhereNobodyAnswers) {
  LockLab lab(1);
  LockOptions options = waits_for(60s);
  options.unavailable_timeout = 2s;
  lab.world.server(kN1).crash(sim::CrashKind::kill);
  Crowd crowd(lab, options);
  lab.run();
  for (const Waiter& waiter : crowd.waiters) {
    EXPECT_EQ(waiter.outcome, AcquireOutcome::unreachable);
    EXPECT_GE(waiter.ended, 2s);
    EXPECT_LT(waiter.ended, 3500ms);
  }
}

// One who got no acknowledgement would keep the lock from those who want none.
TEST(WaitingLine, IsOfThoseWhoseTriesAreTheSame) {
  LockLab lab(1);
  lab.play(lab.b, holder(1s));
  Crowd crowd(lab, waits_for(20s));
  LockOptions of_the_first = waits_for(20s);
  of_the_first.replicas = 1;  // there is none
  crowd.waiters[0].options = of_the_first;
  lab.run();
  EXPECT_EQ(crowd.waiters[0].outcome, AcquireOutcome::no_replica_ack);
  for (std::size_t i = 1; i < crowd.waiters.size(); ++i) {
    EXPECT_EQ(crowd.waiters[i].outcome, AcquireOutcome::acquired) << i;
    EXPECT_LT(crowd.waiters[i].ended, 15s) << i;
  }
}

// The release was not published, and the first sleeps on.
TEST(WaitingLine, EachHasATryOfItsOwnWhenItsTimeIsOver) {
  LockLab lab(1);
  UsePlan quiet = holder(1s);
  quiet.options.wake = Wake::poll;
  lab.play(lab.b, quiet);
  LockOptions options = waits_for(60s);
  options.retry = 20s;
  Crowd crowd(lab, options);
  options.wait = 3s;
  crowd.waiters.back().options = options;
  lab.run();
  EXPECT_EQ(crowd.waiters.back().outcome, AcquireOutcome::acquired);
  EXPECT_EQ(crowd.waiters.back().place, 1);
}

// The first bears it for a minute.
TEST(WaitingLine, WhoHasLittlePatienceHearsOfTheFirstsVainTries) {
  LockLab lab(1);
  lab.play(lab.b, holder(1s));
  LockOptions options = waits_for(60s);
  Crowd crowd(lab, options);
  options.unavailable_timeout = 2s;
  crowd.waiters.back().options = options;
  lab.at(600ms, [&lab] { lab.world.server(kN1).pause(); });
  lab.at(20s, [&lab] { lab.world.server(kN1).resume(); });
  lab.run();
  EXPECT_EQ(crowd.waiters.back().outcome, AcquireOutcome::unreachable);
  EXPECT_LT(crowd.waiters.back().ended, 4s);
  EXPECT_EQ(crowd.waiters.front().outcome, AcquireOutcome::acquired);
}

}  // namespace
}  // namespace holdfast::test
