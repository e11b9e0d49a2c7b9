// A suspicious command is a *lead*. It becomes a bug only in a run in which it harms a caller.
#pragma once

#include <vector>

#include "scenarios/src/engine/classify.h"
#include "scenarios/src/plan/fault_filter.h"

namespace holdfast::search {

// Returns copies of `scenario` with additions that could turn the weakness `lead` into harm:
// - If a key was lost or left behind: a rival that wants the lock from that moment on.
// - If it was left behind after a fault, also: more turns of its owner, and a rival after them.
// - If a key got too long a TTL or none: such a rival, and a crash of the key's owner.
// - If a waiter stalled: more time to recover and, if `filter` allows, crashes of the other
// clients.
// - If a short fault made a watchdog miss its lease: a longer hold.
// Returns none if no addition applies, or if `filter` does not allow its faults.
std::vector<model::Scenario> follow_lead(const model::Scenario& scenario,
                                         const history::History& history,
                                         const check::Finding& lead,
                                         const plan::FaultFilter& filter);

}  // namespace holdfast::search
