// The trials with which every search begins. Each sets up one situation that has broken real locks,
// or shows one design limit with as little as it needs.
#pragma once

#include <vector>

#include "scenarios/src/commands/explore/random_faults.h"

namespace holdfast::explore {

// Returns the trials that the lock supports and the filter allows. There are none if some client
// has a lock of its own.
std::vector<Trial> fixed_trials(const Subject& subject, const FaultFilter& filter);

// Returns the trial to run. If Trial::heals_during_hold is set, simulates the trial once to find
// the time of that hold.
Trial with_final_durations(const Subject& subject, Trial trial);

}  // namespace holdfast::explore
