// Holds many keys at once. That exposes a lock that maps keys to a fixed number of local mutexes,
// or that confuses names with a separator or a common prefix, such as jobs:4 and jobs:42.
#pragma once

#include <vector>

#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// Returns a trial with a few keys, and one with a few hundred. Returns none for a leader election,
// or if the lock cannot hold a second key.
std::vector<PlannedTrial> many_keys_trials(const Subject& subject, const TrialParts& parts);

}  // namespace holdfast::plan
