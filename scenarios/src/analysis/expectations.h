// Compares the results of a scenario's runs with its `expect` section.
#pragma once

#include <cstdint>

#include "scenarios/src/analysis/batch.h"

namespace holdfast::analysis {

// Returns true if the scenario expects or allows the run's violation of the check.
bool is_expected(const model::Scenario& scenario, const check::CheckResult& run,
                 check::Check violated);

// Builds the scenario's result and decides whether its expectations are met. Each check in
// `expect` must also be checked in `min_checked` of the runs. Without `expect`, that applies to
// mutual-exclusion, or else to both progress and key-left-behind.
report::ScenarioResult conclude(const model::Scenario& scenario, history::World world,
                                std::uint64_t first_seed, const BatchResult& batch);

}  // namespace holdfast::analysis
