// Generates trials by swarm testing: each enables a random subset of the fault generators, in
// widely varying numbers. This reaches combinations that a uniform mix would mask.
#pragma once

#include <cstdint>

#include "scenarios/src/plan/fault_filter.h"
#include "scenarios/src/plan/subject.h"

namespace holdfast::plan {

// Returns trial number `index` of the sequence that `seed` selects.
Trial random_trial(const Subject& subject, const FaultFilter& filter, std::uint64_t seed,
                   std::uint64_t index);

// Returns true if the generator finds any fault for the subject that passes the filter.
bool has_random_faults(const Subject& subject, const FaultFilter& filter);

}  // namespace holdfast::plan
