// The trials for an application. Its programs are fixed, so a trial only adds faults.
#pragma once

#include <vector>

#include "scenarios/src/commands/explore/random_faults.h"
#include "scenarios/src/commands/explore/subject.h"

namespace holdfast::explore {

// Returns delays in the gaps that a run without faults shows, ordinary conditions, then faults at
// each command and line, and then faults of the servers and services. Simulates one run, to find
// those commands.
std::vector<PlannedTrial> application_trials(const Subject& subject);

// Returns ordinary delays of random lengths, and in every other trial one fault at a random time.
Trial random_application_trial(const Subject& subject, const FaultFilter& filter,
                               std::uint64_t seed, std::uint64_t index);

}  // namespace holdfast::explore
