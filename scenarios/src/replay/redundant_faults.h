// Finds the faults that a violation does not need, by simulating variants of its run.
#pragma once

#include "reports/check/record/record.h"
#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Returns the faults and initial clock errors without which `run` still has the same primary
// violation of `check`, with a diagnosis that is no milder. Returns nullopt if that takes too
// many replays.
// - If either of two faults would suffice, the later one is redundant.
// - Faults with the same kind and trigger are removed or kept together.
// - A master's crash or pause is kept if the promotion of its replica is kept.
// - Faults injected after the violation began are never listed.
report::RedundantFaults redundant_faults(const model::Scenario& scenario,
                                         const report::ViolationRun& run, check::Check check);

}  // namespace holdfast::replay
