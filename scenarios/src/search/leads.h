// A suspicious command is a *lead*. It becomes a bug only in a run in which it harms a caller.
#pragma once

#include <optional>

#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/search/fault_filter.h"

namespace holdfast::search {

// Returns the scenario of a run, with what would make its weakness `lead` harmful:
// - after a key was lost or left behind, a rival that wants the lock from that moment on;
// - after a key got too long a TTL or none, also a crash of its owner;
// - after a stall, time for the waiter to recover, and no other client that could wake it, if
//   the filter allows crashes.
// Returns nullopt if nothing would.
std::optional<model::Scenario> follow_lead(const model::Scenario& scenario,
                                           const history::History& history,
                                           const check::Finding& lead, const FaultFilter& filter);

}  // namespace holdfast::search
