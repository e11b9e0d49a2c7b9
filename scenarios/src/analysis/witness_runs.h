// Selects the violating runs that a report explains in detail.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "reports/report.h"

namespace holdfast::analysis {

// The maximum number of explained runs per scenario.
inline constexpr std::size_t kMaxWitnessRuns = 5;

// Returns explained runs that together cover each kind of overlap and each violated invariant.
// Unexpected violations come first, then the most severe. `record` returns the full record of a
// seed. The optional `redundant` returns the faults that a violation does not depend on.
std::vector<report::ViolationRun> witness_runs(
    const report::ScenarioResult& result,
    const std::function<report::ViolationRun(std::uint64_t seed)>& record,
    const std::function<report::RedundantFaults(const report::ViolationRun&, check::Invariant)>&
        redundant = {});

}  // namespace holdfast::analysis
