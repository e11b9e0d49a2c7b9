// Which runs of a scenario are recorded in full and explained.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "reports/report.h"

namespace holdfast::runner {

// At most so many a scenario.
inline constexpr std::size_t kMostWitnessRuns = 5;

// One run for each kind of verdict sentence and for each violated invariant, what the file did not
// expect first, then the worst; a run that shows several counts for all. `record` gives the full
// record of a seed, without explanation; `needless` the faults without which that invariant is
// violated in the same way, where that can be known.
std::vector<report::ViolationRun> witness_runs(
    const report::ScenarioResult& result,
    const std::function<report::ViolationRun(std::uint64_t seed)>& record,
    const std::function<std::vector<std::uint32_t>(const report::ViolationRun&, check::Invariant)>&
        needless = {});

}  // namespace holdfast::runner
