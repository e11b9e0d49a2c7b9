// Needless faults: those without which a simulated run is violated in the same way. A run is a
// function of its scenario and seed, so that this can be tried instead of guessed.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/report.h"
#include "scenarios/format/model.h"

namespace holdfast::runner {

// Of a recorded run of the scenario, for its violation of `invariant` that reports tell of: by
// their index from 1. Of two that would each have done alone the later one is needless. Those that
// strike together in one way (the cuts that part a network) are needed or not as one; and so is
// what made a needed promotion necessary, a master's death. What struck after the violation began
// is not judged.
std::vector<std::uint32_t> needless_faults(const scenario::Scenario& scenario,
                                           const report::ViolationRun& run,
                                           check::Invariant invariant);

}  // namespace holdfast::runner
