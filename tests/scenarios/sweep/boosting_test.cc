// Tests the estimate of rare violation rates: its accuracy, its refusals and its use of a budget.
#include <cmath>
#include <set>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/sweep/sweep.h"
#include "tests/scenarios/sweep/sweep_testing.h"

namespace holdfast::sweep {
namespace {

using model::Texts;
using testing::HasSubstr;
using Role = Variant::Role;

constexpr const char* kWorkers = R"({
  "holdfast": 1, "name": "x", "description": "x", "servers": {"n1": {}}, "until": "1h",
  "lock": {"ttl": "10s", "retry": "500ms", "wait": "5m"},
  "clients": {"w": {"count": 4, "steps": [{"repeat": "forever", "steps": [
    {"sleep": {"exponential": "8s"}}, {"acquire": "k"},
    {"work": {"lognormal": {"median": "700ms", "p99": "5s"}}}, {"release": "k"}]}]}},
  "faults": [{"pause": "each w", "every": {"exponential": "30s"},
              "for": {"lognormal": {"median": "50ms", "p999": "8s"}}}]})";

// A holds the lock for 3 s of every 4 s. B tries once every 4 s on average. A pause extends A's
// work, so an overlap needs a pause during the work (3/4) that exceeds 7 s (e^(-7/3)), and then an
// attempt before the work ends (3/7). There is one pause in two days.
constexpr const char* kClosedForm = R"({
  "holdfast": 1, "name": "x", "description": "x", "servers": {"n1": {}}, "until": "1h",
  "lock": {"ttl": "10s", "retry": "10ms", "watchdog": false},
  "clients": {
    "A": [{"repeat": "forever", "steps": [
      {"acquire": "k", "wait": "1s"}, {"work": "3s"}, {"release": "k"}, {"sleep": "1s"}]}],
    "B": [{"repeat": "forever", "steps": [
      {"sleep": {"exponential": "4s"}}, {"acquire": "k"}, {"work": "1ms"}, {"release": "k"}]}]},
  "faults": [{"pause": "A", "every": {"exponential": "48h"}, "for": {"exponential": "3s"}}]})";
const double kClosedFormRate = 0.5 * 0.75 * std::exp(-7.0 / 3) * 3 / 7;  // Once in 64 days.

const std::string kWork = "clients.w.steps.0.steps.2.work=";
const std::string kSleep = "clients.w.steps.0.steps.0.sleep=";
const std::string kNoWatchdog = "lock.watchdog=false";

std::string server_crashes(const std::string& interval) {
  return R"(faults.1={"crash": "each server", "restart_after": "1s", "every": {"exponential": ")" +
         interval + "\"}}";
}

// Returns a sweep with one value for each list of assignments.
Sweep sweep_of(const char* text, const std::vector<Texts>& values, Budget budget = {}) {
  Sweep sweep;
  sweep.budget = budget;
  for (const Texts& assignments : values) {
    std::map<std::string, std::string> set;
    for (const std::string& one : assignments) set.insert(model::parse_override(one).value());
    auto parsed = model::parse_text(text, "x.json", set);
    if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
      throw std::invalid_argument(errors->front().text());
    }
    sweep.scenarios.push_back(std::get<model::Scenario>(std::move(parsed)));
    sweep.boostings.push_back(plan_boosting(sweep.scenarios.back(), sweep.check));
  }
  return sweep;
}

std::vector<ValueRuns> gather(const Sweep& sweep) { return gather_evidence(sweep, {}); }

Estimate estimate_first(const Sweep& sweep) {
  return estimate(sweep.boostings[0], gather(sweep)[0]);
}

Budget seeds(double count) { return {Budget::Unit::seeds, count}; }

TEST(TailDraws, ComeFromTheTailInTheGivenShare) {
  model::Distribution lengths{.kind = model::Distribution::Kind::exponential, .values = {1s}};
  lengths.tail = std::exp(-20.0);
  lengths.tail_share = 0.25;
  int above_20 = 0, above_21 = 0;
  for (std::uint64_t i = 0; i < 1024; ++i) {
    const Duration length = lengths.draw((i << 54) + (std::uint64_t{1} << 53));
    above_20 += length > 20s ? 1 : 0;
    above_21 += length > 21s ? 1 : 0;
  }
  EXPECT_EQ(above_20, 256);
  EXPECT_NEAR(above_21, 256 / std::exp(1.0), 1);
}

TEST(Boosting, FindsARateOfOnceIn64DaysInOneSimulatedDay) {
  const Estimate result = estimate_first(sweep_of(kClosedForm, {{}}, seeds(12)));
  ASSERT_TRUE(result.is_boosted()) << result.refusal;
  EXPECT_NEAR(result.per_day.value().estimate / kClosedFormRate, 1, 0.5);
  EXPECT_EQ(result.causes.at(0).name, "pauses of A above 3.5 s (line 9)");
}

TEST(Boosting, TrialInjectsOneFaultAfterAWholeClientCycle) {
  const Sweep sweep =
      sweep_of(kWorkers, {{kWork + "100s", kSleep + R"({"exponential": "40s"})",
                           server_crashes("240h"), R"(servers.r={"replica_of": "n1"})"}});
  const Variant& variant = sweep.boostings[0].variants.at(3);
  ASSERT_EQ(variant.role, Role::server);
  std::set<std::string> targets;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const model::Scenario trial = trial_scenario(variant, seed);
    const Duration start = trial.faults.back().when.at.value();
    EXPECT_GT(start, 139s);
    EXPECT_GT(trial.until, start + 1s + 10s + 100s);
    EXPECT_LE(trial.faults[0].random_duration->draw(UINT64_MAX), 5s);
    targets.insert(trial.faults.back().target);
  }
  EXPECT_THAT(targets, testing::ElementsAre("n1", "r"));
}

TEST(Boosting, LongHoldsRarelyGetTwoLongPauses) {
  const Sweep sweep =
      sweep_of(kWorkers, {{kWork + "20m", "faults.0.for=20s", "faults.0.every.exponential=200h"}});
  EXPECT_NEAR(sweep.boostings[0].variants.at(1).boost, 60, 1);  // One pause in ten holds.
}

// One job in 2,000 takes three quarters of the time.
TEST(Boosting, TrialOutlastsRareLongJobs) {
  std::string jobs = R"({"samples": ["20m")";
  for (int i = 1; i < 2000; ++i) jobs += R"(, "200ms")";
  const Sweep sweep =
      sweep_of(kWorkers, {{kWork + jobs + "]}", "faults.0.for=1s", server_crashes("24h")}});
  const InjectedFault trial = sweep.boostings[0].variants.at(1).trial.value();
  EXPECT_GE(trial.warm_up, 20min);
  EXPECT_GE(trial.recovery, 20min);
}

TEST(Boosting, RunOfTrialsDoesNotGrowWithUntil) {
  const Sweep sweep = sweep_of(kWorkers, {{"until=8000h", server_crashes("24h")}});
  EXPECT_LE(sweep.boostings[0].variants.back().trial.value().per_run, 100U);
}

TEST(Boosting, OnlyRunsWithoutAServerFaultSkipTheSentinels) {
  const Sweep sweep = sweep_of(
      kWorkers,
      {{R"(servers={"n1": {"sentinels": 1, "down_after": "2s"}, "r": {"replica_of": "n1"}})",
        "until=10m", "faults.0.for.lognormal.p999=1s",
        R"(faults.1={"crash": "n1", "restart_after": "1m", "every": {"exponential": "1h"}})"}});
  Variant variant = sweep.boostings[0].variants.at(1);
  ASSERT_TRUE(variant.without_sentinels);

  // The runs with Sentinels now end early, which tells them apart.
  variant.scenario.max_events = 10;
  int with_crash = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const bool crashes = measure(*variant.without_sentinels, 1, seed).server_recovery.count() > 0;
    EXPECT_EQ(tally_seeds(variant, {seed, 1}, {}).cut_short, crashes) << seed;
    with_crash += crashes ? 1 : 0;
  }
  EXPECT_GT(with_crash, 0);
}

TEST(BoostingRefusal, NamesTheAssumptionThatTheScenarioBreaks) {
  const std::string loop = "clients.w.steps.0.";
  const std::string replica = R"(servers.r={"replica_of": "n1"})";
  const std::string long_ttl = "lock.ttl=60s";
  const std::vector<std::pair<Texts, std::string>> cases{
      {{"lock.ttl=200ms"}, "pauses of each w above 100 ms (line 7) cannot be boosted"},
      {{kNoWatchdog}, "work steps above 5 s (line 6) cannot be boosted"},
      {{server_crashes("5m")}, "crashes of each server cannot be boosted"},
      // Only two pauses together outlast the lease.
      {{kNoWatchdog, kWork + "3s", "faults.0.for=4s", "faults.0.every.exponential=9h"},
       "cannot be boosted"},
      {{"faults.0.for=1s"}, "no rare cause"},
      {{"faults.0.every=30s"}, "exponential intervals"},
      {{"faults.0.every.max=1m"}, "exponential intervals"},
      {{"faults.0.at=10m"}, "does not recur from the start"},
      {{R"(faults.1={"crash": "n1", "at": "0s"})"}, "does not recur from the start"},
      {{R"(faults.1={"flush": "n1", "every": {"exponential": "9h"}})"}, "neither a pause nor"},
      {{loop + "repeat=100"}, "one plain loop"},
      {{loop + "steps.1.on_failure=stop"}, "one plain loop"},
      {{loop + "steps.1.ttl=1s"}, "has its own ttl"},
      {{replica, "lock.replicas=1"}, "depends on replicas"},
      {{replica, "servers.n1.min_replicas_to_write=1"}, "depends on replicas"},
      {{kSleep + "8m", server_crashes("240h")}, "too periodic"},
      {{loop + R"(steps.2={"repeat": 9, "steps": [{"work": "1s"}]})"}, "one plain loop"},
      {{loop + R"(steps.3={"sleep": "1s"})"}, "one plain loop"},
      {{"servers.n1.clock.rate_ppm=100"}, "a clock drifts"},
      {{R"(servers={"a": {}, "b": {}, "c": {}})", "cluster={}", R"(lock.nodes=["a"])"},
       "Redis Cluster"},
      {{"lock.max_hold=1m"}, "max_hold"},
      {{"network.latency.p99=1s"}, "p99 latency"},
      {{R"(lock={"protocol": "set-nx-px"})"}, "only the built-in lock"},
      {{kNoWatchdog, kWork + "6s"}, "over half the TTL"},
      {{kNoWatchdog, long_ttl, loop + R"(steps.2={"sleep": {"exponential": "1s"}})"},
       "over half the TTL"},
      {{kNoWatchdog, long_ttl, "faults.0.every.exponential=1s"}, "can add up"}};
  for (const auto& [assignments, reason] : cases) {
    Boosting boosting;
    EXPECT_NO_THROW(boosting = sweep_of(kWorkers, {assignments}).boostings[0]) << reason;
    EXPECT_THAT(boosting.refusal, HasSubstr(reason));
    EXPECT_TRUE(boosting.variants.empty()) << reason;
  }

  const model::Scenario supported = sweep_of(kWorkers, {{}}).scenarios[0];
  EXPECT_EQ(plan_boosting(supported, check::Check::mutual_exclusion).refusal, "");
  EXPECT_THAT(plan_boosting(supported, check::Check::progress).refusal,
              HasSubstr("only mutual-exclusion"));
}

TEST(BoostingRefusal, RunsThatEndEarlyAreNoEvidence) {
  Sweep sweep = sweep_of(kWorkers, {{}}, seeds(2));
  sweep.scenarios[0].max_events = 1000;
  sweep.boostings[0] = plan_boosting(sweep.scenarios[0], sweep.check);
  EXPECT_THAT(estimate_first(sweep).refusal, HasSubstr("ended early"));
}

TEST(BoostingRefusal, ClientWithoutContentionProvesNothing) {
  const Estimate result = estimate_first(sweep_of(kWorkers, {{"clients.w.count=1"}}, seeds(2)));
  EXPECT_THAT(result.refusal, HasSubstr("too few runs checked"));
  EXPECT_FALSE(result.per_day);
}

TEST(BoostingRefusal, ContradictingRunsLeaveTheBruteForceRate) {
  const Boosting boosting = sweep_of(kWorkers, {{}}).boostings[0];
  // The arguments are the violations in each of 50 runs.
  const auto estimate_from = [&](std::uint64_t plain, std::uint64_t background,
                                 std::uint64_t control) {
    ValueRuns evidence;
    evidence.plain.runs.assign(
        50, {.violations = plain, .checked = 1, .nanoseconds = 3'600'000'000'000});
    for (const std::uint64_t violations : {background, std::uint64_t{4}, control}) {
      evidence.tallies.push_back({std::vector(50, violations)});
    }
    return estimate(boosting, evidence);
  };
  EXPECT_TRUE(estimate_from(0, 0, 1).is_boosted());
  EXPECT_THAT(estimate_from(0, 1, 1).refusal, HasSubstr("without any rare cause"));
  EXPECT_THAT(estimate_from(0, 0, 2).refusal, HasSubstr("a quarter of the boost"));
  EXPECT_THAT(estimate_from(1, 0, 1).refusal, HasSubstr("the plain runs"));
  EXPECT_NEAR(estimate_from(1, 0, 1).per_day.value().estimate, 24, 1e-9);
}

// Returns 50 runs of an hour for each series, without a violation.
ValueRuns clean_runs(const Boosting& boosting) {
  ValueRuns evidence;
  evidence.plain.runs.assign(50, {.checked = 1, .nanoseconds = 3'600'000'000'000});
  evidence.tallies.assign(boosting.variants.size(), {std::vector<std::uint64_t>(50)});
  return evidence;
}

TEST(BoostingRefusal, ShortPausesThatAddUpAreNotLeftOut) {
  const auto refusal = [](Texts assignments) {
    assignments.insert(assignments.end(),
                       {kWork + "4.9s", "faults.0.for=2.5s", server_crashes("1000h")});
    const Boosting boosting = sweep_of(kWorkers, {assignments}).boostings[0];
    return estimate(boosting, clean_runs(boosting)).refusal;
  };
  EXPECT_THAT(refusal({kNoWatchdog, "faults.0.every.exponential=55s"}), HasSubstr("short pauses"));
  EXPECT_EQ(refusal({kNoWatchdog, "faults.0.every.exponential=2000h"}), "");
  EXPECT_EQ(refusal({}), "");
  EXPECT_THAT(
      refusal({R"(faults.2={"pause": "w2", "every": {"exponential": "30s"}, "for": "3s"})"}),
      HasSubstr("short pauses"));
}

TEST(BoostingRefusal, InterruptedSweepSaysThatItStopped) {
  const Sweep sweep = sweep_of(kWorkers, {{}});
  const ValueRuns none = gather_evidence(sweep, {.should_stop = [] { return true; }})[0];
  EXPECT_THAT(estimate(sweep.boostings[0], none).refusal, HasSubstr("the sweep stopped"));
}

TEST(TargetDoubt, DiscardedRunsStillCount) {
  const Sweep sweep = sweep_of(kWorkers, {{}});
  ValueRuns evidence = clean_runs(sweep.boostings[0]);
  evidence.plain.firings[1] = kFewestFirings;
  evidence.tallies[1].violations.assign(50, 40);
  const Estimate result = estimate(sweep.boostings[0], evidence);
  ASSERT_FALSE(result.is_boosted());
  EXPECT_THAT(reason_to_doubt(result, sweep.scenarios[0], evidence.plain, 2),
              HasSubstr("boosted runs showed at least"));
  EXPECT_EQ(reason_to_doubt(result, sweep.scenarios[0], evidence.plain, 100), "");
}

TEST(TargetDoubt, NamesWhatThePlainRunsLeftOut) {
  const auto doubt = [](Texts assignments) {
    assignments.emplace_back("until=10m");
    const model::Scenario scenario = sweep_of(kWorkers, {assignments}).scenarios[0];
    return reason_to_doubt({}, scenario, measure(scenario, 1), 1);
  };
  EXPECT_EQ(doubt({}), "");
  EXPECT_THAT(doubt({server_crashes("72h")}), HasSubstr("each server fired 0 of the 20"));
  EXPECT_THAT(doubt({"lock.ttl=5m"}), HasSubstr("too short for 20 TTLs"));
  EXPECT_THAT(doubt({kSleep + "2h"}), HasSubstr("too short for the steps of w1"));
  EXPECT_THAT(doubt({"faults.0.every=6m"}), HasSubstr("too short for 20 intervals"));
  EXPECT_THAT(doubt({"lock.wait=0s", "clients.w.steps.0.steps.1.on_failure=stop"}),
              HasSubstr("ended early"));
}

TEST(SweepBudget, GoesToTheValuesThatAreNotSettled) {
  const Texts frequent{"until=1m", "lock.ttl=1s", "faults.0.every=5s", "faults.0.for=2s"};
  const Texts never{"until=1m", "faults.0.for=1ms"};
  Sweep sweep = sweep_of(kWorkers, {frequent, never}, {Budget::Unit::runs, 400});
  sweep.target = 1;
  const std::vector<ValueRuns> evidence = gather(sweep);
  EXPECT_EQ(evidence[0].plain.runs.size() + evidence[1].plain.runs.size(), 400U);
  EXPECT_LT(evidence[0].plain.runs.size(), 60U);

  const Sweep settled = sweep_of(kWorkers, {frequent}, {Budget::Unit::runs, 100'000});
  EXPECT_LT(gather(settled)[0].plain.runs.size(), 200U);
}

// -- Slow tests

TEST(BoostedAccuracy, IntervalCoversAClosedFormRateBelowOnePerMonth) {
  Sweep sweep = sweep_of(kClosedForm, {{}}, {Budget::Unit::runs, 32});
  int covered = 0, covered_double = 0;
  double sum = 0;
  for (std::uint64_t repeat = 0; repeat < 100; ++repeat) {
    sweep.first_seed = repeat * 1000;
    const Estimate result = estimate_first(sweep);
    if (!result.is_boosted()) continue;  // A refusal counts as a miss.
    const Rate rate = result.per_day.value();
    covered += rate.low <= kClosedFormRate && kClosedFormRate <= rate.high ? 1 : 0;
    covered_double += 2 * kClosedFormRate <= rate.high ? 1 : 0;
    sum += rate.estimate;
  }
  std::printf("covered %.4g in %d of 100 repeats; mean %.4g\n", kClosedFormRate, covered,
              sum / 100);
  EXPECT_GE(covered, 90);
  EXPECT_NEAR(sum / 100 / kClosedFormRate, 1, 0.1);
  EXPECT_LE(covered_double, 10) << "the interval is too wide to be useful";
}

struct Comparison {
  std::string name;
  Texts assignments;
  std::uint64_t brute_force_runs = 0;  // Enough for about 60 violations.
  double boosted_runs = 100;
};
void PrintTo(const Comparison& comparison, std::ostream* out) { *out << comparison.name; }

class BoostedAccuracyOf : public testing::TestWithParam<Comparison> {};

// The difference must be within three standard errors, each a quarter of its interval.
TEST_P(BoostedAccuracyOf, AgreesWithBruteForce) {
  const Sweep sweep = sweep_of(kWorkers, {GetParam().assignments}, seeds(GetParam().boosted_runs));
  ValueRuns evidence = gather(sweep)[0];
  const Estimate result = estimate(sweep.boostings[0], evidence);
  ASSERT_TRUE(result.is_boosted()) << result.refusal;
  const Rate boosted = result.per_day.value();
  const std::uint64_t more_runs = GetParam().brute_force_runs - evidence.plain.runs.size();
  evidence.plain.add(measure(sweep.scenarios[0], more_runs, 1000));
  const Rate plain = evidence.plain.violations_per_day().value();

  std::printf("boosted %.3g (%.3g-%.3g), brute force %.3g (%.3g-%.3g)\n", boosted.estimate,
              boosted.low, boosted.high, plain.estimate, plain.low, plain.high);
  const double error = std::hypot(boosted.high - boosted.low, plain.high - plain.low) / 4;
  EXPECT_NEAR(boosted.estimate, plain.estimate, 3 * error);
  EXPECT_LT(3 * error, 0.75 * plain.estimate) << "the comparison is too weak";
}

const std::string kShortWork = kWork + R"({"lognormal": {"median": "400ms", "p99": "800ms"}})";
const std::string kMediumWork = kWork + R"({"lognormal": {"median": "1s", "p99": "2s"}})";

std::string pause_every(const std::string& interval) {
  return "faults.0.every.exponential=" + interval;
}

Texts redlock(const std::string& ttl, const std::string& interval) {
  return {"lock.ttl=" + ttl, pause_every(interval), R"(servers={"n1": {}, "n2": {}, "n3": {}})",
          "lock.algorithm=redlock", server_crashes("24h")};
}

// Pauses are about as frequent as boosting allows. That is its hardest case, and the cheapest one
// for brute force.
const std::vector<Comparison> kComparisons{
    {"Ttl2s", {"lock.ttl=2s"}, 150},
    {"Ttl5s", {"lock.ttl=5s", pause_every("10s")}, 200},
    {"Ttl10s", {pause_every("6s")}, 400},
    {"Ttl2sWithoutWatchdog", {"lock.ttl=2s", pause_every("50s"), kNoWatchdog, kShortWork}, 500},
    {"Ttl5sWithoutWatchdog", {"lock.ttl=5s", pause_every("55s"), kNoWatchdog, kMediumWork}, 800},
    {"Ttl10sWithoutWatchdog", {kNoWatchdog, kMediumWork}, 1500, 300},
    {"LongWorkWithoutWatchdog", {"lock.ttl=21s", kNoWatchdog}, 1600, 650},
    {"ExponentialPauses",
     {R"(faults.0.for={"exponential": "1s"})", pause_every("10s"), kWork + "8s", "lock.retry=2s"},
     700},
    {"MasterCrashes", {kWork + "20s", "lock.ttl=60s", "lock.retry=5s", server_crashes("6h")}, 500},
    {"Redlock2s", redlock("2s", "30s"), 120},
    {"Redlock5s", redlock("5s", "10s"), 160},
    {"Redlock10s", redlock("10s", "6s"), 350}};

// The slow comparisons need this.
TEST(Boosting, AppliesToEachComparison) {
  for (const Comparison& comparison : kComparisons) {
    const Boosting boosting = sweep_of(kWorkers, {comparison.assignments}).boostings[0];
    EXPECT_EQ(boosting.refusal, "") << comparison.name;
    const double rate = 60 * 24 / static_cast<double>(comparison.brute_force_runs);
    EXPECT_LT(boosting.stacked_per_day, kBoostedTime * rate) << comparison.name;
  }
}

INSTANTIATE_TEST_SUITE_P(Workers, BoostedAccuracyOf, testing::ValuesIn(kComparisons),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace holdfast::sweep
