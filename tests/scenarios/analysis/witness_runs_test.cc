// Tests the selection and order of the runs that a report explains.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "scenarios/src/analysis/scenario_result.h"

namespace holdfast::analysis {
namespace {

using check::Blame;
using check::Invariant;

// The violations of one seed's run.
struct Shown {
  std::vector<Invariant> violated;
  Blame blame = Blame::none;
};
using Runs = std::map<std::uint64_t, Shown>;

std::vector<std::uint64_t> seeds_of(const Runs& runs, const std::vector<Invariant>& expected) {
  report::ScenarioResult result;
  for (const Blame blame :
       {Blame::lock_unsafe, Blame::application_outlived_lease, Blame::only_leases_overlap}) {
    for (const auto& [seed, run] : runs) {
      if (run.blame != blame) continue;
      result.kinds.push_back({blame, 1, seed});
      break;
    }
  }
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    report::InvariantCount count;
    count.invariant = static_cast<Invariant>(i);
    for (const auto& [seed, run] : runs) {
      const auto& all = run.violated;
      if (std::find(all.begin(), all.end(), count.invariant) == all.end()) continue;
      if (!count.first_violated_seed) count.first_violated_seed = seed;
    }
    count.met = !count.first_violated_seed ||
                std::find(expected.begin(), expected.end(), count.invariant) != expected.end();
    result.invariants.push_back(count);
  }
  std::vector<std::uint64_t> seeds;
  for (const auto& run : witness_runs(result, [&](std::uint64_t seed) {
         report::ViolationRun record;
         record.seed = seed;
         record.check_result.blame = runs.at(seed).blame;
         for (const Invariant invariant : runs.at(seed).violated) {
           record.check_result[invariant].state = check::State::violated;
         }
         return record;
       })) {
    seeds.push_back(run.seed);
  }
  return seeds;
}

constexpr auto kExclusion = Invariant::mutual_exclusion;
using Seeds = std::vector<std::uint64_t>;

TEST(WitnessRuns, OneRunCanCoverSeveralViolations) {
  EXPECT_EQ(seeds_of({{1, {{kExclusion, Invariant::leak}, Blame::lock_unsafe}},
                      {2, {{kExclusion}, Blame::lock_unsafe}}},
                     {kExclusion, Invariant::leak}),
            Seeds{1});
}

TEST(WitnessRuns, CoversEachKindOfOverlapBySeverity) {
  EXPECT_EQ(seeds_of({{1, {{kExclusion}, Blame::application_outlived_lease}},
                      {2, {{Invariant::lease_exclusion}, Blame::only_leases_overlap}},
                      {3, {{kExclusion, Invariant::lease_exclusion}, Blame::lock_unsafe}}},
                     {kExclusion, Invariant::lease_exclusion}),
            (Seeds{3, 1, 2}));
}

TEST(WitnessRuns, UnexpectedViolationsComeFirst) {
  const Runs runs = {{1, {{kExclusion}, Blame::lock_unsafe}}, {2, {{Invariant::leak}}}};
  EXPECT_EQ(seeds_of(runs, {kExclusion}), (Seeds{2, 1}));
  EXPECT_EQ(seeds_of(runs, {kExclusion, Invariant::leak}), (Seeds{1, 2}));
}

TEST(WitnessRuns, NumberOfRunsIsLimited) {
  Runs runs;
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    runs[i + 1] = {{static_cast<Invariant>(i)}};
  }
  EXPECT_EQ(seeds_of(runs, {}).size(), kMaxWitnessRuns);
  EXPECT_EQ(seeds_of({}, {}), Seeds{});
}

}  // namespace
}  // namespace holdfast::analysis
