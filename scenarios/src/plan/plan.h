// The trials with which every search begins. They depend only on the lock and its servers:
//
// 1. Workloads without a placed fault, and under lasting conditions such as a dead minority.
// 2. Each fault of a short menu once at each command, and the calls that have to give up.
// 3. The other sites (see sites.h) of those workloads.
// 4. The situations that no site leads to, such as a failover or a wrong clock. See situations.h.
// 5. The short sequences of calls (call_sequences.h), and many keys at once (many_keys.h).
// 6. A sample of the pairs of faults. See fault_pairs.h.
//
// The last four sources take turns, so that the first bug comes early in any of them.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "scenarios/src/plan/random_faults.h"

namespace holdfast::plan {

// Returns the trials that the lock supports and the filter allows, the most useful first. A fault
// counts as one, even if it hits several servers. Simulates about a dozen runs to find the
// sites, and throws like SimRun::run(). The trials refer to `subject`, which must outlive them.
std::vector<PlannedTrial> plan_trials(const Subject& subject, const FaultFilter& filter);

// Returns the trials that need neither a fault nor a long wait, if the TTL is so long that the
// plan's own waits would delay its first result. They are the workloads with short holds, and the
// sequences of calls in which no lease has to expire. Throws like SimRun::run().
std::vector<PlannedTrial> trials_without_waiting(const Subject& subject);

// Returns the trial with this number among those that follow the plan. Thread-safe. Throws like
// SimRun::run().
using FurtherTrials = std::function<Trial(std::uint64_t number)>;

// Returns the endless list with which a budget goes on: random trials, all pairs of faults, and
// longer sequences of calls, in turns. It refers to `subject`.
FurtherTrials further_trials(const Subject& subject, const FaultFilter& filter, std::uint64_t seed);

}  // namespace holdfast::plan
