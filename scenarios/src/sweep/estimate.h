// Estimates the violations per day of one value of a sweep, by boosting or else by brute force.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/sweep/boosting.h"
#include "scenarios/src/sweep/samples.h"

namespace holdfast::sweep {

// The results of the runs of one variant.
struct VariantRuns {
  std::vector<std::uint64_t> violations;  // Of each run, in ascending order.
  bool cut_short = false;                 // A client or a whole run ended early.

  void add(const VariantRuns& other);
};

// All runs of one value.
struct ValueRuns {
  Samples plain;                     // The runs of the unchanged scenario.
  std::vector<VariantRuns> tallies;  // One for each variant.

  void add(const ValueRuns& other);
};

struct Estimate {
  struct Cause {
    std::string name;
    Rate per_day;
    double boost = 1;
  };
  std::optional<Rate> per_day = {};  // Empty if the runs were too few or checked nothing.
  std::string refusal = {};  // Why brute force was used. The next three fields are then empty.
  std::vector<Cause> causes = {};  // The most frequent is first.
  double violations = 0;           // The count in the boosted runs.
  double background_limit = 0;     // The upper limit of the background's violations per day.
  double discarded_low = 0;  // If boosting was given up, the highest lower limit from its runs.

  bool is_boosted() const { return !causes.empty(); }
};

// Simulates the seeds of a variant on `jobs` threads.
VariantRuns tally_seeds(const Variant& variant, engine::Seeds seeds,
                        const engine::RunnerOptions& options);

// Adds up the rates of the causes. Returns the rate of the plain runs instead if the plan or the
// runs contradict an assumption of boosting. `evidence` must have a tally for each variant.
Estimate estimate(const Boosting& boosting, const ValueRuns& evidence);

// Returns why the upper limit of `estimate` cannot show that `target` is met, or "". `plain` has
// the runs of `scenario`.
std::string reason_to_doubt(const Estimate& estimate, const model::Scenario& scenario,
                            const Samples& plain, double target);

}  // namespace holdfast::sweep
