// A sweep, and how it divides its budget among the values and their variants.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/sweep/estimate.h"
#include "scenarios/src/sweep/parameter.h"

namespace holdfast::sweep {

struct Budget {
  enum class Unit : std::uint8_t {
    seeds,    // Plain runs of each value. A boosted value gets as many runs of its variants.
    runs,     // The most runs of all values together.
    seconds,  // The most wall-clock time.
  };
  Unit unit = Unit::seeds;
  double amount = 100;
};

struct Sweep {
  Parameter parameter;
  std::vector<model::Scenario> scenarios;  // One per value.
  std::vector<Boosting> boostings;         // One per value.
  std::vector<ValueRuns> evidence;         // One per value.
  check::Check check = check::Check::mutual_exclusion;
  std::optional<double> target;  // The acceptable violations per day, if the user gave any.
  Budget budget;
  std::uint64_t first_seed = 1;
  std::string run_options;  // What `holdfast run` needs to replay a run. Starts with a space.
};

// Returns the smallest budget in runs that gives every value and variant an interval.
std::uint64_t fewest_runs(const Sweep& sweep);

// Simulates a share of the sweep's runs, and returns the evidence for each value. Stops before the
// budget is spent if every value is settled. With a budget in runs, that can happen only during the
// pilot rounds. With a budget in seconds, the share must be all runs, and options.should_stop()
// must enforce the time limit. With any other budget, the sum of all shares does not depend on
// their number or on the number of threads.
std::vector<ValueRuns> gather_evidence(const Sweep& sweep, const engine::RunnerOptions& options);

}  // namespace holdfast::sweep
