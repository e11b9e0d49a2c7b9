// Tests the measures of a sweep on scenarios whose results can be worked out by hand.
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/sweep/table.h"
#include "tests/scenarios/sweep/sweep_testing.h"

namespace holdfast::sweep {
namespace {

TEST(Measure, OverrunHolderCountsOnceHoweverManyClientsEnter) {
  const auto scenario = scenario_with(R"("lock": {"ttl": "1s", "watchdog": false}, "clients": {
    "A": [{"acquire": "k"}, {"work": "20s"}, {"release": "k"}],
    "B": [{"sleep": "2s"},
          {"repeat": 12, "steps": [{"acquire": "k"}, {"work": "10ms"}, {"release": "k"}]}]})");
  const Samples::Run run = measure(scenario, 1).runs[0];
  EXPECT_EQ(run.violations, 1U);
  EXPECT_EQ(run.acquisitions, 13U);
  EXPECT_NEAR(static_cast<double>(run.nanoseconds), 20e9, 0.02e9);
}

TEST(Measure, CommandsExcludeSentinelAndReplicationTraffic) {
  const auto scenario = scenario_with(R"("lock": {}, "clients": {
    "A": [{"sleep": "1m"}, {"repeat": 100, "steps": [{"acquire": "k"}, {"release": "k"}]}]})",
                                      R"({"n1": {"sentinels": 3}, "r": {"replica_of": "n1"}})");
  const Samples measured = measure(scenario, 2);
  EXPECT_NEAR(measured.total(&Samples::Run::commands) / 200, 2.1, 0.1);
  EXPECT_FALSE(measured.violations_per_day()) << "a single client proves nothing";
  EXPECT_EQ(measured.remarks.at("mutual-exclusion was not checked (no contention)"), 2U);
}

TEST(Measure, HolderCrashCostsTheRestOfTheTtl) {
  auto scenario = scenario_with(R"("lock": {"ttl": "10s", "retry": "50ms"}, "clients": {
      "A": [{"acquire": "k"}, {"work": "5s"}],
      "B": [{"sleep": "1s"}, {"acquire": "k", "wait": "1m"}, {"release": "k"}],
      "C": [{"sleep": "1s"}, {"acquire": "k"}]},
    "faults": [{"crash": "A", "at": "2s"}])");
  const Samples measured = measure(scenario, 1);
  EXPECT_NEAR(seconds_at(measured.holder_recovery, 0.5), 8, 0.1);
  EXPECT_NEAR(seconds_at(measured.waits, 0.99), 9, 0.1);
  EXPECT_EQ(measured.runs[0].failed_calls, 1U);
  scenario.until = 6s;
  EXPECT_TRUE(measure(scenario, 1).holder_recovery.percentile(0.5)->is_lower_bound);
  EXPECT_TRUE(measure(scenario, 1).waits.percentile(0.99)->is_lower_bound);
}

TEST(Measure, OnlyCrashOfCurrentMasterNeedsRecovery) {
  const auto scenario = scenario_with(R"("lock": {"ttl": "1s"}, "until": "20s", "clients": {"A": [
      {"repeat": "forever", "steps": [{"sleep": "70ms"}, {"acquire": "k"}, {"release": "k"}]}]},
    "faults": [{"promote": "r", "at": "1s"}, {"crash": "n1", "at": "2s"},
               {"crash": "r", "at": "5s", "restart_after": "3s"}])",
                                      R"({"n1": {}, "r": {"replica_of": "n1"}})");
  const Samples measured = measure(scenario, 1);
  EXPECT_EQ(measured.server_recovery.count(), 1U);
  EXPECT_NEAR(seconds_at(measured.server_recovery, 0.5), 3.3, 0.3);
}

// Returns a brute-force sweep of four days per value, with 20, 2 and 0 violations.
Sweep three_values() {
  Sweep sweep;
  sweep.parameter = {"lock.ttl", {"1s", "2s", "5s"}};
  sweep.scenarios.resize(3);
  for (model::Scenario& scenario : sweep.scenarios) scenario.until = 48h;
  sweep.boostings.assign(3, {.refusal = "of a test"});
  sweep.budget = {Budget::Unit::seeds, 2};
  for (const std::uint64_t violations : {10U, 1U, 0U}) {
    const Samples::Run two_days{.violations = violations,
                                .checked = 1,
                                .acquisitions = 500'000,
                                .nanoseconds = 172'800'000'000'000};
    sweep.evidence.emplace_back().plain.runs.assign(2, two_days);
  }
  return sweep;
}

TEST(SweepTable, CsvFieldIsNeverAFormula) {
  Sweep sweep = three_values();
  sweep.parameter.values[0] = "=1+1";
  EXPECT_THAT(render_csv(tabulate(sweep, "holdfast")), testing::HasSubstr("\n\"'=1+1\","));
}

TEST(SweepTable, TargetIsDecidedByTheWholeInterval) {
  const SweepTable table = tabulate(three_values(), "holdfast");
  EXPECT_TRUE(table.findings.is_met);
  EXPECT_THAT(table.findings.conclusion,
              testing::StartsWith("Target of at most 1 per day: met by 5s; missed by 1s; open for "
                                  "2s (needs about --seeds "));
  EXPECT_THAT(render_text(table), testing::HasSubstr("20 (12.2-30.9)"));
  EXPECT_THAT(render_text(table),
              testing::HasSubstr(
                  "2s: about once in 2 days. Counted in plain runs only, because of a test."));
  EXPECT_THAT(render_csv(table), testing::HasSubstr("\"5s\",2,345600,1000000,0,,0,0,3.68888,"));
  EXPECT_THAT(render_csv(table), testing::EndsWith(",met\n"));
  EXPECT_THAT(render_html(table, "<b>"), testing::HasSubstr("<pre>&lt;b&gt;</pre>"));
}

TEST(SweepTable, ChartShowsTheTargetAndMarksUpperLimits) {
  const std::string page = render_html(tabulate(three_values(), "holdfast"), "");
  EXPECT_THAT(page, testing::HasSubstr(">target 1</text>"));
  EXPECT_THAT(page, testing::HasSubstr("<title>5s: &lt; 0.922</title></path>"));
  EXPECT_THAT(page, testing::HasSubstr("<title>1s: 5 (3.05-7.72)</title></circle>"));
}

// Without a violation, the limit of 0.922 falls in proportion to the effort.
TEST(SweepTable, OpenTargetNamesTheBudgetThatWouldSettleIt) {
  Sweep sweep = three_values();
  sweep.target = 0.0923;
  const auto conclusion = [&](Budget budget) {
    sweep.budget = budget;
    return tabulate(sweep, "holdfast").findings.conclusion;
  };
  EXPECT_THAT(conclusion({Budget::Unit::seeds, 2}),
              testing::HasSubstr("5s (needs about --seeds 30)"));
  EXPECT_THAT(conclusion({Budget::Unit::seconds, 60}),
              testing::HasSubstr("5s (needs about --budget 15m)"));
  EXPECT_FALSE(tabulate(sweep, "holdfast").findings.is_met);
  sweep.target = 0.5;
  EXPECT_THAT(conclusion({}), testing::HasSubstr("2s (too close to the target to settle)"));
}

TEST(SweepTable, DoubtLeavesTheTargetOpen) {
  Sweep sweep = three_values();
  sweep.evidence[0].plain.cut_short = sweep.evidence[2].plain.cut_short = true;
  const Findings findings = tabulate(sweep, "holdfast").findings;
  EXPECT_FALSE(findings.is_met);
  EXPECT_THAT(findings.verdicts, testing::ElementsAre("missed", "open", "open"));
  EXPECT_THAT(findings.conclusion, testing::HasSubstr("5s (a client or a run ended early)"));
}

TEST(SweepTable, UpperLimitsInWordsAreRoundedUp) {
  EXPECT_EQ(frequency_in_words(1.48, true), "2 times a day");
  EXPECT_EQ(frequency_in_words(0.615, true), "once a day");
  EXPECT_EQ(frequency_in_words(0.21, true), "once in 4 days");
  EXPECT_EQ(frequency_in_words(1e-3, true), "once in 2 years");
}

TEST(SweepTable, RatesAreGivenInWords) {
  EXPECT_EQ(frequency_in_words(1234), "1,200 times a day");
  EXPECT_EQ(frequency_in_words(0.98), "once a day");
  EXPECT_EQ(frequency_in_words(0.19), "once in 5 days");
  EXPECT_EQ(frequency_in_words(1e-4), "once in 27 years");
}

TEST(SweepParameter, ExpandsListsAndRanges) {
  using model::Texts;
  const auto values = [](const char* text) {
    return std::get<Parameter>(parse_parameter(text)).values;
  };
  EXPECT_EQ(values("a=1s..60s"), (Texts{"1s", "2s", "5s", "10s", "20s", "50s", "60s"}));
  EXPECT_EQ(values("a=0s..1s:400ms"), (Texts{"0s", "400ms", "800ms", "1s"}));
  EXPECT_EQ(values("a=0,3..20"), (Texts{"0", "3", "5", "10", "20"}));
  EXPECT_EQ(values("a=poll,publish"), (Texts{"poll", "publish"}));
  for (const char* text : {"", "a", "a=", "=1", "a=1,", "a=1..", "a=1s..5", "a=2..1", "a=0..5",
                           "a=1..5:0", "a=1..5:", "a=1ns..1h:1ns"}) {
    EXPECT_TRUE(std::holds_alternative<std::string>(parse_parameter(text))) << text;
  }
}

TEST(SweepExamples, AreShortAndRunWithoutRemarks) {
  const auto files = model::catalogue_files(HOLDFAST_SOURCE_DIR "/scenarios/examples/sweep");
  EXPECT_EQ(files.size(), 4U);
  for (const std::string& file : files) {
    const auto example =
        std::get<model::Scenario>(model::parse_file(file, {{"/until", "\"40s\""}}));
    EXPECT_LT(std::ranges::count(example.text, '\n'), 40) << file;
    EXPECT_THAT(measure(example, 1).remarks, testing::IsEmpty()) << file;
  }
}

}  // namespace
}  // namespace holdfast::sweep
