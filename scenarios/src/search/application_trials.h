// The trials for an application. A trial adds faults, and may change the model::Load.
#pragma once

#include <vector>

#include "scenarios/src/search/random_faults.h"
#include "scenarios/src/search/subject.h"

namespace holdfast::search {

// Returns true if the search leaves out the faults after which harm is only a weakness. With a
// "key" there are none, because a change by a non-owner is then a bug after any fault.
bool omits_weaknesses(const Subject& subject, const FaultFilter& filter);

// Returns delays in the gaps that a run without faults shows, ordinary conditions, a third copy,
// then faults at each command and line, and then faults of the servers and services. Simulates up
// to three of these runs. Throws external::Failure if no request of the first succeeds.
std::vector<PlannedTrial> application_trials(const Subject& subject, const FaultFilter& filter);

// Returns ordinary delays of random lengths. Unless the search omits weaknesses, every other trial
// also has one fault at a random time.
Trial random_application_trial(const Subject& subject, const FaultFilter& filter,
                               std::uint64_t seed, std::uint64_t index);

}  // namespace holdfast::search
