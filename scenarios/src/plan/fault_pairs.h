// Injects two faults of the menu into a holder and a waiter. The second fault hits a command of the
// run that has the first one. There are thousands of such pairs, so the plan has a sample.
#pragma once

#include <cstdint>
#include <vector>

#include "scenarios/src/plan/fault_filter.h"
#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// Returns about 100 pairs, which are the same in every test of a lock. Returns none if the filter
// allows fewer than two faults.
std::vector<PlannedTrial> pair_trials(const Subject& subject, const TrialParts& parts,
                                      const FaultFilter& filter);

// Returns all pairs, in an order that depends on `seed`. The list has gaps towards its end.
TrialList all_pairs(const Subject& subject, const TrialParts& parts, const FaultFilter& filter,
                    std::uint64_t seed);

}  // namespace holdfast::plan
