// Lease::extend(): one renewal when the owner asks for it.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

// A client that holds the lock (9 s, no watchdog unless said) and extends it at given times.
struct Extender {
  LockOptions options = {};
  std::vector<Duration> extend_at = {};
  Duration release_at = 0s;
  std::shared_ptr<Lease> lease = nullptr;
  std::vector<bool> extended = {};
  std::vector<Duration> returned_at = {};
  std::vector<Duration> left = {};  // validity at the return

  explicit Extender(std::vector<Duration> times) : extend_at(std::move(times)) {
    options.ttl = 9s;
    options.watchdog = false;
    options.request_timeout = 250ms;
  }
};

Task<void> hold_and_extend(Env& env, LockLab& lab, Extender& plan) {
  LockClient locks(env, lab.endpoints(), lab.a);
  const Instant begin = env.now();
  const std::string key = kLock;
  AcquireResult result = co_await locks.acquire(key, plan.options, std::stop_token());
  plan.lease = result.lease;
  if (!plan.lease) co_return;
  for (const Duration time : plan.extend_at) {
    co_await Sleep(env, begin + time);
    const bool extended = co_await plan.lease->extend();
    plan.extended.push_back(extended);
    plan.returned_at.push_back(lab.now());
    plan.left.push_back(plan.lease->valid_until() - env.now());
  }
  if (plan.release_at > 0s) {
    co_await Sleep(env, begin + plan.release_at);
    co_await plan.lease->release();
    const bool extended = co_await plan.lease->extend();
    plan.extended.push_back(extended);
  }
  co_await Sleep(env, begin + 1min);  // without the client nobody is told what becomes of the lease
}

void start(LockLab& lab, Extender& plan) {
  lab.world.process(kA).start([&](Env& env) { return hold_and_extend(env, lab, plan); });
}

TEST(Extend, GivesAWholeTtlAtOnceAlsoWithoutAWatchdog) {
  LockLab lab(1);
  Extender plan({4s, 12s});
  start(lab, plan);
  lab.run(13s);
  EXPECT_EQ(plan.extended, (std::vector<bool>{true, true}));
  for (const Duration left : plan.left) EXPECT_GT(left, 8800ms);
  EXPECT_LT(plan.returned_at.at(0), 4100ms);
  EXPECT_TRUE(plan.lease->held());
  EXPECT_EQ(lab.executed_count("extend", kA), 2u);
  EXPECT_EQ(lab.a.count(Kind::renewed), 2u);
}

TEST(Extend, OfALeaseThatIsOverSendsNothing) {
  LockLab lab(1);
  Extender expired({9500ms});
  start(lab, expired);
  lab.run();
  EXPECT_EQ(expired.extended, (std::vector<bool>{false}));
  EXPECT_EQ(lab.executed_count("extend", kA), 0u);

  LockLab other(1);
  Extender released({});
  released.release_at = 1s;
  start(other, released);
  other.run();
  EXPECT_EQ(released.extended, (std::vector<bool>{false}));
  EXPECT_EQ(other.executed_count("extend", kA), 0u);
}

TEST(Extend, OfAStolenLockSaysNoAndTellsTheLoss) {
  LockLab lab(1);
  Extender plan({2s});
  start(lab, plan);
  lab.at(1s, [&] { lab.set_key(kN1, "thief:1"); });
  lab.run();
  EXPECT_EQ(plan.extended, (std::vector<bool>{false}));
  EXPECT_EQ(plan.lease->loss(), LossReason::stolen);
  EXPECT_TRUE(lab.holds(kN1, "thief:1"));
}

TEST(Extend, NeedsAQuorumAndWaitsForItNoLongerThanANodeDeadline) {
  LockLab lab(5);
  Extender plan({2s, 4s, 6s});
  start(lab, plan);
  const auto cut = [&](history::NodeId node) {
    lab.world.partition(kA, node, Direction::both, CutMode::hold);
  };
  lab.at(1s, [&] { cut(kN1), cut(kN2); });  // two of five hang: three confirm
  lab.at(3s, [&] { cut(kN3); });            // and now too few
  lab.at(5s, [&] { lab.world.heal(kA, kN1), lab.world.heal(kA, kN3); });
  lab.run(7s);
  EXPECT_EQ(plan.extended, (std::vector<bool>{true, false, true}));
  EXPECT_LE(plan.returned_at.at(1), 4s + 260ms);
  EXPECT_GT(plan.left.at(1), 6s) << "a failed round takes nothing from the lease";
  EXPECT_TRUE(plan.lease->held());
}

TEST(Extend, ReturnsWhenTheLeaseEndsBeforeTheAnswer) {
  LockLab lab(1);
  Extender plan({8800ms});
  start(lab, plan);
  lab.at(8s, [&] { lab.world.partition(kA, kN1, Direction::both, CutMode::hold); });
  lab.run();
  EXPECT_EQ(plan.extended, (std::vector<bool>{false}));
  EXPECT_LT(plan.returned_at.at(0), 8950ms);
  EXPECT_EQ(lab.a.count(Kind::lost), 1u);
}

TEST(Extend, TheWatchdogCountsItsNextThirdFromIt) {
  LockLab lab(1);
  Extender plan({2s});
  plan.options.watchdog = true;
  start(lab, plan);
  lab.run(6s);
  std::vector<Duration> sent;
  for (const Executed& one : lab.executed) {
    if (one.verb == "extend") sent.push_back(one.when);
  }
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_NEAR(static_cast<double>((sent[1] - sent[0]).count()), 3e9, 5e7);
}

TEST(Extend, ARoundThatWasUnderWayDoesNotAnswerForIt) {
  LockLab lab(1);
  Extender plan({3100ms});
  plan.options.watchdog = true;
  start(lab, plan);
  // The watchdog's renewal of 3.0 s was executed, its reply hangs; extend() sends another one.
  lab.at(2900ms, [&] { lab.world.partition(kA, kN1, Direction::to_client, CutMode::hold); });
  lab.at(3150ms, [&] { lab.world.heal(kA, kN1); });
  lab.run(3500ms);
  EXPECT_EQ(plan.extended, (std::vector<bool>{true}));
  EXPECT_EQ(lab.executed_count("extend", kA), 2u);
}

}  // namespace
}  // namespace holdfast::test
