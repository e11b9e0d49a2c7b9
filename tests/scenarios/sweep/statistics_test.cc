// Compares the estimates with published values and with scenarios whose rate has a closed form.
#include <cmath>

#include "sim/core/random.h"
#include "tests/scenarios/sweep/sweep_testing.h"

namespace holdfast::sweep {
namespace {

// Spreads the events evenly over the runs, which gives the interval for independent events.
Rate poisson_rate(double events, double exposure) {
  return estimate_rate(std::vector<EventCount>(10, {events / 10, exposure / 10})).value();
}

int covers(const Rate& rate, double truth) {
  return rate.low <= truth && truth <= rate.high ? 1 : 0;
}

TEST(RateInterval, MatchesExactPoissonLimits) {
  EXPECT_EQ(poisson_rate(0, 1).low, 0);
  EXPECT_NEAR(poisson_rate(0, 1).high, 3.689, 0.001);
  EXPECT_NEAR(poisson_rate(10, 1).low, 4.795, 0.001);
  EXPECT_NEAR(poisson_rate(10, 1).high, 18.390, 0.001);
}

TEST(RateInterval, OneBurstIsAsUncertainAsOneEvent) {
  std::vector<EventCount> runs(1000, {0, 0.001});
  runs[7].events = 100;
  EXPECT_NEAR(estimate_rate(runs)->low, 100 * poisson_rate(1, 1).low, 0.1);
  EXPECT_NEAR(estimate_rate(runs)->high, 100 * poisson_rate(1, 1).high, 1);
}

TEST(RateInterval, SumAllowsForAnEventInATermWithoutAny) {
  const std::vector<EventCount> precise(10, {100, 1000});
  const std::vector<EventCount> barely_tested(10, {0, 0.1});
  const Rate sum = estimate_sum({precise, barely_tested}).value();
  EXPECT_DOUBLE_EQ(sum.estimate, 0.1);
  EXPECT_NEAR(sum.high, 0.1 + 3.689, 0.05);
}

TEST(RateInterval, NeedsTwoRunsAndExposure) {
  EXPECT_FALSE(estimate_rate({{1, 1}}));
  EXPECT_FALSE(estimate_rate({{0, 0}, {0, 0}}));
}

TEST(RateInterval, CoversBurstsOfVaryingSize) {
  sim::Random random(1, sim::Purpose::faults);
  int covered = 0;
  for (int repeat = 0; repeat < 1000; ++repeat) {
    std::vector<EventCount> runs(100, {0, 1});
    for (EventCount& run : runs) {
      if (!random.chance(100'000)) continue;
      while (random.chance(900'000)) ++run.events;  // Geometric, with mean 9.
    }
    covered += covers(estimate_rate(runs).value(), 0.9);
  }
  EXPECT_GE(covered, 930);
}

// B enters at 2 s, after A's lease has expired. A is then still working with probability e^-2. Each
// run has two acquisitions and lasts 4 s.
TEST(ClosedForm, IntervalCoversRateOfOutlivedLeases) {
  const auto scenario = scenario_with(R"("lock": {"ttl": "1s", "watchdog": false}, "until": "4s",
    "clients": {"A": [{"acquire": "k"}, {"work": {"exponential": "1s"}}, {"release": "k"}],
                "B": [{"sleep": "2s"}, {"acquire": "k"}, {"work": "1h"}]})");
  const double probability = std::exp(-2.0);
  int per_million = 0, per_day = 0, doubled = 0;
  for (std::uint64_t repeat = 0; repeat < 100; ++repeat) {
    const Samples measured = measure(scenario, 100, repeat * 100);
    per_million += covers(measured.violations_per_million().value(), probability / 2 * 1e6);
    per_day += covers(measured.violations_per_day().value(), probability / 4 * 86'400);
    doubled += covers(measured.violations_per_million().value(), probability * 1e6);
  }
  std::printf("covered in %d and %d of 100 repeats\n", per_million, per_day);
  EXPECT_GE(per_million, 90);
  EXPECT_GE(per_day, 90);
  EXPECT_LE(doubled, 40) << "the interval is too wide to be useful";
}

// In a quarter of the runs, one flush breaks all 10 locks. Each run has 20 acquisitions.
TEST(ClosedForm, IntervalCoversCorrelatedViolations) {
  const auto scenario = scenario_with(R"("lock": {"wait": "1m", "retry": "5s"}, "clients": {
      "A": {"count": 10, "distinct_keys": 10, "steps": [
        {"acquire": "k"}, {"work": "4s"}, {"release": "k"}]},
      "B": {"count": 10, "distinct_keys": 10, "steps": [
        {"sleep": "3s"}, {"acquire": "k"}, {"work": "1s"}, {"release": "k"}]}},
    "faults": [{"flush": "n1", "probability": 0.25, "at": "1s", "within": "1s"}])");
  constexpr double kTruth = 0.25 * 10 / 20 * 1e6;
  int covered = 0, covered_if_independent = 0;
  for (std::uint64_t repeat = 0; repeat < 100; ++repeat) {
    const Samples measured = measure(scenario, 20, repeat * 20);
    covered += covers(measured.violations_per_million().value(), kTruth);
    covered_if_independent +=
        covers(poisson_rate(measured.total(&Samples::Run::violations), 400e-6), kTruth);
  }
  std::printf("covered in %d of 100 repeats; Poisson: %d\n", covered, covered_if_independent);
  EXPECT_GE(covered, 90);
  EXPECT_LE(covered_if_independent, 75);
}

TEST(Percentiles, AreRoundedToThreeDigits) {
  Durations durations;
  EXPECT_FALSE(durations.percentile(0.5));
  for (int i = 1; i <= 100; ++i) durations.add(i * history::Nanos{1234});
  EXPECT_EQ(durations.percentile(0.5)->value, 61'700);
  EXPECT_EQ(durations.percentile(0.99)->value, 122'000);
}

TEST(Percentiles, UnfinishedDurationsAreLowerBounds) {
  Durations durations;
  for (const int duration : {10, 20, 30}) durations.add(duration);
  for (const int duration : {1, 2, 3, 40, 50}) durations.add_censored(duration);
  EXPECT_EQ(durations.percentile(0.5)->value, 30);
  EXPECT_FALSE(durations.percentile(0.5)->is_lower_bound);
  EXPECT_EQ(durations.percentile(0.99)->value, 50);
  EXPECT_TRUE(durations.percentile(0.99)->is_lower_bound);
}

}  // namespace
}  // namespace holdfast::sweep
