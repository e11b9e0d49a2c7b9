// Tries each fault of a menu at each site of a few workloads.
#pragma once

#include <vector>

#include "scenarios/src/search/fault_filter.h"
#include "scenarios/src/search/sites.h"
#include "scenarios/src/search/trial_parts.h"

namespace holdfast::search {

// Returns the workloads as they are, and then the trials of their sites, one fault after the other.
// Uses the file's own clients, if it has any, and generated ones if `generates`.
std::vector<PlannedTrial> site_trials(const Subject& subject, const TrialParts& parts,
                                      bool generates);

// Returns a fixed number of trials with generated callers. Each workload runs without a fault, and
// then with faults of the menu at sites that are drawn from its commands.
std::vector<PlannedTrial> generated_trials(const Subject& subject, const TrialParts& parts,
                                           const FaultFilter& filter);

// Returns the trials for the sites of an application, with those faults that a program must expect.
// Only two can show a bug: a slow reply of a service that does not hold the data, and a crash with
// a key that has no TTL yet.
std::vector<PlannedTrial> site_trials(const Subject& subject, const TrialParts& parts,
                                      std::vector<Site> sites, bool only_for_bugs);

}  // namespace holdfast::search
