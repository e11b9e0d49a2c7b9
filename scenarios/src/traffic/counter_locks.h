// Recognizes a lock that is a counter, a flag or a set without a TTL. A program changes such a key
// before its job, and changes it again afterwards. A crash in between leaves the lock taken.
#pragma once

#include <functional>

#include "scenarios/src/traffic/misuse.h"
#include "scenarios/src/traffic/tapped_run.h"

namespace holdfast::traffic {

// How long such a key must stop all work to be a bug. That is twice the longest TTL that the search
// waits out, and so leaves time for a clean-up that runs every minute.
inline constexpr Nanos kLastingOutage = 120'000'000'000;

// Returns the first use of each repeated command that may take such a lock. These are guesses, so
// they must only guide a search.
std::vector<const Call*> possible_counter_acquires(const Traffic& traffic);

// Returns the command of a crashed program that took such a lock, if that has stopped all work for
// kLastingOutage, and if nothing that the programs still send could tell them how old the lock is.
std::optional<Misuse> find_stuck_counter(const TappedRun& run,
                                         const std::function<TappedRun()>& calm);

}  // namespace holdfast::traffic
