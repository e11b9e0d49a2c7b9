// Tests the selection and order of the runs that a report explains.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "scenarios/src/run/scenario_result.h"

namespace holdfast::run {
namespace {

using check::Check;

// The violations of one seed's run.
struct Shown {
  std::vector<Check> violated;
  bool is_bug = false;
};
using Runs = std::map<std::uint64_t, Shown>;

std::vector<std::uint64_t> seeds_of(const Runs& runs, const std::vector<Check>& expected) {
  report::ScenarioResult result;
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    report::CheckCount count;
    count.check = static_cast<Check>(i);
    for (const auto& [seed, run] : runs) {
      const auto& all = run.violated;
      if (std::find(all.begin(), all.end(), count.check) == all.end()) continue;
      if (!count.first_violated_seed) count.first_violated_seed = seed;
      if (!count.first_bug_seed && run.is_bug) count.first_bug_seed = seed;
    }
    count.met = !count.first_violated_seed ||
                std::find(expected.begin(), expected.end(), count.check) != expected.end();
    result.checks.push_back(count);
  }
  std::vector<std::uint64_t> seeds;
  for (const auto& run : witness_runs(result, [&](std::uint64_t seed) {
         report::ViolationRun record;
         record.seed = seed;
         for (const Check check : runs.at(seed).violated) {
           record.check_result[check].state = check::State::violated;
           if (!runs.at(seed).is_bug) continue;
           check::Finding& bug = record.check_result[check].findings.emplace_back();
           bug.harmed = property_of(check);
           bug.events = {0};
         }
         return record;
       })) {
    seeds.push_back(run.seed);
  }
  return seeds;
}

constexpr auto kExclusion = Check::mutual_exclusion;
using Seeds = std::vector<std::uint64_t>;

TEST(WitnessRuns, OneRunCanCoverSeveralViolations) {
  EXPECT_EQ(seeds_of({{1, {{kExclusion, Check::key_left_behind}}}, {2, {{kExclusion}}}},
                     {kExclusion, Check::key_left_behind}),
            Seeds{1});
}

TEST(WitnessRuns, PrefersABugToAnEarlierSeed) {
  EXPECT_EQ(
      seeds_of({{1, {{kExclusion}}}, {2, {{Check::lease_exclusion}}}, {3, {{kExclusion}, true}}},
               {kExclusion, Check::lease_exclusion}),
      (Seeds{3, 2}));
}

TEST(WitnessRuns, UnexpectedViolationsComeFirst) {
  const Runs runs = {{1, {{kExclusion}}}, {2, {{Check::key_left_behind}}}};
  EXPECT_EQ(seeds_of(runs, {kExclusion}), (Seeds{2, 1}));
  EXPECT_EQ(seeds_of(runs, {kExclusion, Check::key_left_behind}), (Seeds{1, 2}));
}

TEST(WitnessRuns, NumberOfRunsIsLimited) {
  Runs runs;
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    runs[i + 1] = {{static_cast<Check>(i)}};
  }
  EXPECT_EQ(seeds_of(runs, {}).size(), kMaxWitnessRuns);
  EXPECT_EQ(seeds_of({}, {}), Seeds{});
}

}  // namespace
}  // namespace holdfast::run
