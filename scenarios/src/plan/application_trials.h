// The trials for an application. A trial adds faults, and may change the model::Load.
#pragma once

#include <vector>

#include "scenarios/src/plan/random_faults.h"
#include "scenarios/src/plan/subject.h"

namespace holdfast::plan {

// Returns true if the search skips the faults whose harm would count only as a weakness, not as a
// bug. Nothing is skipped if the application declares its lock "key", because a change of that key
// by a non-owner is a bug after any fault.
bool omits_weaknesses(const Subject& subject, const FaultFilter& filter);

// Returns the planned trials, in this order: those that widen the gaps seen in a run without
// faults; crashes while a key lacks its TTL; ordinary conditions such as latency; a third copy of
// the program; faults at each command and printed line; and faults of the servers and services.
// Simulates a few runs to plan them. Throws external::Failure if the first has tested nothing.
std::vector<PlannedTrial> application_trials(const Subject& subject, const FaultFilter& filter);

// Returns a trial with an ordinary network delay of random length. Unless the search omits
// weaknesses, about half of the trials also have one fault at a random time.
Trial random_application_trial(const Subject& subject, const FaultFilter& filter,
                               std::uint64_t seed, std::uint64_t index);

}  // namespace holdfast::plan
