// What nodes refuse (READONLY, LOADING, OOM, ...): tried again later or given up with the text, and
// never taken for a success.
#include <gtest/gtest.h>

#include <tuple>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

struct Refusal {
  const char* text;
  bool for_good;
};
constexpr Refusal kRefusals[] = {
    {"READONLY You can't write against a read only replica.", false},
    {"LOADING Redis is loading the dataset in memory", false},
    {"MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.", false},
    {"NOREPLICAS Not enough good replicas to write.", false},
    {"BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
     false},
    {"MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist",
     false},
    {"OOM command not allowed when used memory > 'maxmemory'.", false},
    {"NOAUTH Authentication required.", true},
    {"WRONGPASS invalid username-password pair or user is disabled.", true},
    {"NOPERM this user has no permissions to run the 'eval' command", true},
};

// A single instance, or three nodes of which two refuse.
class Refusals : public testing::TestWithParam<std::tuple<int, bool>> {
 protected:
  Refusals() : lab_(quorum() ? 3 : 1) {
    plan_.options.ttl = 9s;
    plan_.options.request_timeout = 250ms;
    plan_.options.retry = 100ms;
    plan_.work = 1s;
  }
  static bool quorum() { return std::get<1>(GetParam()); }
  static const Refusal& refusal() { return kRefusals[std::get<0>(GetParam())]; }

  void refuse_from(Duration from, Duration until) {
    lab_.at(from, [this] { answer(refusal().text); });
    lab_.at(until, [this] { answer(""); });
  }
  void answer(const char* text) {
    lab_.world.server(1).inject_error(0, text, false);
    if (quorum()) lab_.world.server(2).inject_error(0, text, false);
  }

  LockLab lab_;
  UsePlan plan_;
};

TEST_P(Refusals, AnAcquireThatDoesNotWaitEndsWithTheText) {
  refuse_from(0s, 60s);
  plan_.start = 1s;
  lab_.play(lab_.a, plan_);
  lab_.run(10s);
  EXPECT_EQ(lab_.a.use().outcome(), AcquireOutcome::refused);
  EXPECT_LT(lab_.a.use().acquired_at, 1050ms);
  EXPECT_NE(lab_.a.use().acquired->text.find(refusal().text), std::string::npos)
      << lab_.a.use().acquired->text;
  EXPECT_EQ(lab_.nodes_holding(lab_.a.all(Kind::attempt_sent).at(0).token), 0u);
}

TEST_P(Refusals, AnAcquireThatWaitsTriesAgainIfThatCanHelp) {
  refuse_from(0s, 3s);
  plan_.start = 1s;
  plan_.options.wait = 10s;
  lab_.play(lab_.a, plan_);
  lab_.run(20s);
  if (refusal().for_good) {
    EXPECT_EQ(lab_.a.use().outcome(), AcquireOutcome::refused);
    EXPECT_LT(lab_.a.use().acquired_at, 1050ms);
    EXPECT_EQ(lab_.a.count(Kind::attempt_sent), 1u);
  } else {
    ASSERT_TRUE(lab_.a.use().ok()) << lab_.a.use().acquired->text;
    EXPECT_GT(lab_.a.use().acquired_at, 3s);
    EXPECT_LT(lab_.a.use().acquired_at, 3400ms);
  }
}

TEST_P(Refusals, ARenewalThatIsRefusedProlongsNothingAndIsTriedAgain) {
  refuse_from(2s, 5s);  // renewals: 3.0, then every 0.9 s
  plan_.work = 8s;
  lab_.play(lab_.a, plan_);
  lab_.run(20s);
  EXPECT_EQ(lab_.a.count(Kind::lost), 0u);
  for (const auto& renewed : lab_.a.all(Kind::renewed)) EXPECT_GT(renewed.when, 5s);
  EXPECT_GE(lab_.a.count(Kind::renewal_failed), 2u);
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::released);
}

TEST_P(Refusals, ALockThatCannotBeRenewedIsLostWhenItsLeaseEnds) {
  refuse_from(2s, 60s);
  plan_.work = 20s;
  plan_.check_held = true;
  lab_.play(lab_.a, plan_);
  lab_.run(15s);
  ASSERT_EQ(lab_.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab_.a.all(Kind::lost)[0].loss, LossReason::expired);
  EXPECT_EQ(lab_.a.count(Kind::renewed), 0u);
  for (const auto& [when, held] : lab_.a.use().held) EXPECT_EQ(held, when < 8908ms) << when.count();
}

TEST_P(Refusals, AReleaseThatIsRefusedIsUnknownAndTriedAgainMeanwhile) {
  refuse_from(500ms, 60s);
  lab_.play(lab_.a, plan_);
  lab_.run(5s);
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::unknown);
  EXPECT_LE(lab_.a.use().released_at - lab_.a.use().release_called_at, 250ms);
}

TEST_P(Refusals, AReleaseIsDoneOnceTheRefusalIsOver) {
  refuse_from(500ms, 1100ms);
  lab_.play(lab_.a, plan_);
  lab_.run(5s);
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::released);
  EXPECT_GT(lab_.a.use().released_at, 1100ms);
  EXPECT_EQ(lab_.nodes_holding(lab_.a.all(Kind::acquired).at(0).token), 0u);
}

TEST(Refusal, OfAMinorityDoesNotMatter) {
  for (const Refusal& refusal : kRefusals) {
    LockLab lab(3);
    lab.world.server(1).inject_error(0, refusal.text, false);
    UsePlan plan;
    plan.options.ttl = 9s;
    plan.options.request_timeout = 250ms;
    plan.work = 20s;
    lab.play(lab.a, plan);
    lab.run(30s);
    ASSERT_TRUE(lab.a.use().ok()) << refusal.text;
    EXPECT_LT(lab.a.use().acquired_at, 50ms);
    EXPECT_EQ(lab.a.count(Kind::lost), 0u);
    EXPECT_EQ(lab.a.use().released, ReleaseOutcome::released);
  }
}

// It stays there until somebody removes it.
TEST(Refusal, WhatIsNoLockEndsTheWaitWithTheText) {
  struct Obstacle {
    Command command;
    const char* text;
    bool fencing;
  };
  const Obstacle obstacles[] = {
      {{"RPUSH", kLock, "x"}, "WRONGTYPE ", false},
      {{"RPUSH", kLock, "x"}, "WRONGTYPE ", true},
      {{"SET", "{jobs/42}:fence", "x"}, "ERR value is not an integer", true},
  };
  for (const Obstacle& obstacle : obstacles) {
    LockLab lab(1);
    lab.world.server(1).receive(lab.world.server(1).open_session(9), Command(obstacle.command));
    UsePlan plan;
    plan.options.wait = 60s;
    plan.options.fencing = obstacle.fencing;
    lab.play(lab.a, plan);
    lab.run();
    EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::refused) << obstacle.text;
    EXPECT_LT(lab.a.use().acquired_at, 1s);
    const std::string& text = lab.a.use().acquired->text;
    EXPECT_NE(text.find(obstacle.text), std::string::npos) << text;
  }
}

TEST(Refusal, OfAScriptsWriteCountsLikeThatOfACommand) {
  for (const char* text : {"OOM command not allowed when used memory > 'maxmemory'.",
                           "NOREPLICAS Not enough good replicas to write."}) {
    LockLab lab(1);
    UsePlan plan;
    plan.options.ttl = 9s;
    plan.options.fencing = true;
    plan.work = 5s;
    lab.play(lab.a, plan);
    lab.at(1s, [&] { lab.world.server(1).inject_error(0, text, true); });
    plan.start = 10s;
    lab.play(lab.b, plan);
    lab.run(20s);
    ASSERT_TRUE(lab.a.use().ok());
    EXPECT_GT(lab.a.count(Kind::renewal_failed), 0u);
    EXPECT_EQ(lab.a.count(Kind::node_unknown), 0u) << text;
    EXPECT_EQ(lab.b.use().outcome(), AcquireOutcome::refused) << text;
    EXPECT_EQ(lab.b.count(Kind::release_sent), 0u) << "there is nothing to clean up";
  }
}

INSTANTIATE_TEST_SUITE_P(All, Refusals, testing::Combine(testing::Range(0, 10), testing::Bool()),
                         [](const auto& one) {
                           const std::string text = kRefusals[std::get<0>(one.param)].text;
                           return text.substr(0, text.find(' ')) +
                                  (std::get<1>(one.param) ? "_quorum" : "_single");
                         });

}  // namespace
}  // namespace holdfast::test
