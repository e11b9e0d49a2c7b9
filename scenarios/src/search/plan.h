// The trials with which every search begins. They depend only on the lock and its servers:
//
// 1. Workloads without a placed fault, and under lasting conditions such as a dead minority.
// 2. Each fault of a short menu at each site (see sites.h) of some of those workloads.
// 3. The situations that no site leads to, such as a failover or a wrong clock. See situations.h.
// 4. Generated callers, without a fault and with one fault of that menu.
#pragma once

#include <vector>

#include "scenarios/src/search/random_faults.h"

namespace holdfast::search {

// Returns the trials that the lock supports and the filter allows, the most useful first. Each
// counts as one fault, even if that hits several servers. Simulates up to ten runs to find the
// sites, and throws like SimRun::run(). The trials refer to `subject`, which must outlive them.
std::vector<PlannedTrial> plan_trials(const Subject& subject, const FaultFilter& filter);

}  // namespace holdfast::search
