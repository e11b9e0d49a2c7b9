// Tests error replies (READONLY, LOADING, OOM, ...), which must never count as success.
#include <gtest/gtest.h>

#include <tuple>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

struct Refusal {
  const char* text;
  bool permanent;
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

// Injects each error on a single instance, and on two of three Redlock nodes.
class Refusals : public testing::TestWithParam<std::tuple<int, bool>> {
 protected:
  Refusals() : fixture_(quorum() ? 3 : 1) {
    plan_.options.ttl = 9s;
    plan_.options.request_timeout = 250ms;
    plan_.options.retry = 100ms;
    plan_.work = 1s;
  }
  static bool quorum() { return std::get<1>(GetParam()); }
  static const Refusal& refusal() { return kRefusals[std::get<0>(GetParam())]; }

  void refuse_from(Duration from, Duration until) {
    fixture_.at(from, [this] { answer(refusal().text); });
    fixture_.at(until, [this] { answer(""); });
  }
  void answer(const char* text) {
    fixture_.world.server(1).inject_error(0, text, false);
    if (quorum()) fixture_.world.server(2).inject_error(0, text, false);
  }

  LockFixture fixture_;
  UsePlan plan_;
};

TEST_P(Refusals, SingleAttemptReportsError) {
  refuse_from(0s, 60s);
  plan_.start = 1s;
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(10s);
  EXPECT_EQ(fixture_.a.use().outcome(), AcquireOutcome::refused);
  EXPECT_LT(fixture_.a.use().acquired_at, 1050ms);
  EXPECT_NE(fixture_.a.use().acquired->text.find(refusal().text), std::string::npos)
      << fixture_.a.use().acquired->text;
  EXPECT_EQ(fixture_.nodes_holding(fixture_.a.all(Kind::attempt_sent).at(0).token), 0u);
}

TEST_P(Refusals, RetriesOnlyTransientErrors) {
  refuse_from(0s, 3s);
  plan_.start = 1s;
  plan_.options.wait = 10s;
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(20s);
  if (refusal().permanent) {
    EXPECT_EQ(fixture_.a.use().outcome(), AcquireOutcome::refused);
    EXPECT_LT(fixture_.a.use().acquired_at, 1050ms);
    EXPECT_EQ(fixture_.a.count(Kind::attempt_sent), 1u);
  } else {
    ASSERT_TRUE(fixture_.a.use().ok()) << fixture_.a.use().acquired->text;
    EXPECT_GT(fixture_.a.use().acquired_at, 3s);
    EXPECT_LT(fixture_.a.use().acquired_at, 3400ms);
  }
}

TEST_P(Refusals, RejectedRenewalIsRetried) {
  refuse_from(2s, 5s);  // The first renewal is at 3 s, with retries every 0.9 s.
  plan_.work = 8s;
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(20s);
  EXPECT_EQ(fixture_.a.count(Kind::lost), 0u);
  for (const auto& renewed : fixture_.a.all(Kind::renewed)) EXPECT_GT(renewed.when, 5s);
  EXPECT_GE(fixture_.a.count(Kind::renewal_failed), 2u);
  EXPECT_EQ(fixture_.a.use().released, ReleaseOutcome::released);
}

TEST_P(Refusals, ALockThatCannotBeRenewedIsLostWhenItsLeaseEnds) {
  refuse_from(2s, 60s);
  plan_.work = 20s;
  plan_.check_held = true;
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(15s);
  ASSERT_EQ(fixture_.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture_.a.all(Kind::lost)[0].loss, LossReason::expired);
  EXPECT_EQ(fixture_.a.count(Kind::renewed), 0u);
  for (const auto& [when, held] : fixture_.a.use().held)
    EXPECT_EQ(held, when < 8908ms) << when.count();
}

TEST_P(Refusals, RejectedReleaseIsUnknown) {
  refuse_from(500ms, 60s);
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(5s);
  EXPECT_EQ(fixture_.a.use().released, ReleaseOutcome::unknown);
  EXPECT_LE(fixture_.a.use().released_at - fixture_.a.use().release_called_at, 250ms);
}

TEST_P(Refusals, ReleaseSucceedsOnceErrorClears) {
  refuse_from(500ms, 1100ms);
  fixture_.start_client(fixture_.a, plan_);
  fixture_.run(5s);
  EXPECT_EQ(fixture_.a.use().released, ReleaseOutcome::released);
  EXPECT_GT(fixture_.a.use().released_at, 1100ms);
  EXPECT_EQ(fixture_.nodes_holding(fixture_.a.all(Kind::acquired).at(0).token), 0u);
}

TEST(Refusal, MinorityErrorsAreTolerated) {
  for (const Refusal& refusal : kRefusals) {
    LockFixture fixture(3);
    fixture.world.server(1).inject_error(0, refusal.text, false);
    UsePlan plan;
    plan.options.ttl = 9s;
    plan.options.request_timeout = 250ms;
    plan.work = 20s;
    fixture.start_client(fixture.a, plan);
    fixture.run(30s);
    ASSERT_TRUE(fixture.a.use().ok()) << refusal.text;
    EXPECT_LT(fixture.a.use().acquired_at, 50ms);
    EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
    EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  }
}

TEST(Refusal, UnusableFencingCounterIsPermanentFailure) {
  struct Obstacle {
    Command command;
    const char* text;
  };
  const Obstacle obstacles[] = {
      {{"RPUSH", "jobs/42:fence{jobs/42}", "x"}, "WRONGTYPE "},
      {{"SET", "jobs/42:fence{jobs/42}", "x"}, "ERR value is not an integer"},
      {{"SET", "jobs/42:fence{jobs/42}", "9007199254740991"}, "too large for exact tokens"},
      {{"SET", "jobs/42:fence{jobs/42}", "1800000000000000000"}, "too large for exact tokens"},
      {{"SET", "jobs/42:fence{jobs/42}", "9223372036854775807"}, "would overflow"},
  };
  for (const Obstacle& obstacle : obstacles) {
    LockFixture fixture(1);
    fixture.world.server(1).receive(fixture.world.server(1).open_session(9),
                                    Command(obstacle.command));
    UsePlan plan;
    plan.options.wait = 60s;
    plan.options.fencing = true;
    fixture.start_client(fixture.a, plan);
    fixture.run();
    EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::refused) << obstacle.text;
    EXPECT_LT(fixture.a.use().acquired_at, 1s);
    const std::string& text = fixture.a.use().acquired->text;
    EXPECT_NE(text.find(obstacle.text), std::string::npos) << text;
  }
}

TEST(Refusal, RejectedScriptWriteCountsAsRefusal) {
  for (const char* text : {"OOM command not allowed when used memory > 'maxmemory'.",
                           "NOREPLICAS Not enough good replicas to write."}) {
    LockFixture fixture(1);
    UsePlan plan;
    plan.options.ttl = 9s;
    plan.options.fencing = true;
    plan.work = 5s;
    fixture.start_client(fixture.a, plan);
    fixture.at(1s, [&] { fixture.world.server(1).inject_error(0, text, true); });
    plan.start = 10s;
    fixture.start_client(fixture.b, plan);
    fixture.run(20s);
    ASSERT_TRUE(fixture.a.use().ok());
    EXPECT_GT(fixture.a.count(Kind::renewal_failed), 0u);
    EXPECT_EQ(fixture.a.count(Kind::node_unknown), 0u) << text;
    EXPECT_EQ(fixture.b.use().outcome(), AcquireOutcome::refused) << text;
    EXPECT_EQ(fixture.b.count(Kind::release_sent), 0u) << "there is nothing to clean up";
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
