// The planned trials whose faults are not tied to a command, such as a failover or a wrong clock.
// The length of each fault follows from the lock file, so it fits whatever that file says today.
#pragma once

#include <vector>

#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// Returns the trials without a fault, or with a lasting condition such as a dead minority. They
// expose the most common bugs, so a plan has them before the faults at sites.
std::vector<PlannedTrial> workload_trials(const Subject& subject, const TrialParts& parts);

// Returns the other trials. They refer to `subject`. Throws like SimRun::run().
std::vector<PlannedTrial> situation_trials(const Subject& subject, const TrialParts& parts);

}  // namespace holdfast::plan
