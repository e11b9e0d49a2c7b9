// The planned trials in which a call has to give up. A project's own function decides how long it
// waits for a taken lock or for Redis, and what it does then.
#pragma once

#include <vector>

#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// Returns none for a lock whose wait the other trials choose. Throws like SimRun::run().
std::vector<PlannedTrial> giving_up_trials(const Subject& subject, const TrialParts& parts);

}  // namespace holdfast::plan
