// Finds the faults that a violation does not depend on, by replaying the simulation without them.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/report.h"
#include "scenarios/format/model.h"

namespace holdfast::runner {

// Returns the numbers (from 1) of the faults without which `run` still has the same primary
// violation of `invariant`.
// - If either of two faults would suffice, the later one is redundant.
// - Faults with the same kind and trigger are removed or kept together.
// - A master's crash or pause is kept if the promotion of its replica is kept.
// - Faults injected after the violation began are never listed.
std::vector<std::uint32_t> redundant_faults(const scenario::Scenario& scenario,
                                            const report::ViolationRun& run,
                                            check::Invariant invariant);

}  // namespace holdfast::runner
