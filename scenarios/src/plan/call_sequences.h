// Enumerates the short sequences of a lock's calls. Most mistakes in the state that the callers of
// a process share need only a few steps, but in an order that random callers seldom produce.
//
// A and B share a process, if the lock allows that, and use two keys. A step is one call, or the
// end of all current leases. Of sequences that differ only in their names, one is kept. Afterwards
// an outsider tries the keys, the holders release them, and everybody tries them again.
//
// A sequence whose last two calls are by different callers also runs with an overlap: the reply
// that ends the first call is held back while the second call runs.
#pragma once

#include <vector>

#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// Returns the sequences of up to four steps, the shortest first. A leader election has none.
std::vector<PlannedTrial> sequence_trials(const Subject& subject, const TrialParts& parts);

// Returns the other sequences of up to six steps, in which C calls from a process of its own.
TrialList longer_sequences(const Subject& subject, const TrialParts& parts);

}  // namespace holdfast::plan
