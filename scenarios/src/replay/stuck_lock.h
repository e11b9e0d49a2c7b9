// Shows what a waiter was up against. It reads the servers' keys in a replay, so it needs no guess
// about which of them is the lock.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// If the run's explained finding is a stuck lock, appends to its transcript: each key of the lock
// with its value, its TTL and its last write, what became of the last release, and the waiter.
void show_stuck_lock(const model::Scenario& scenario, report::ViolationRun& run);

// If a holder's script has left its own key as it was, and has none of the key's values among its
// arguments, adds both in full to the transcript.
void show_failed_comparison(const model::Scenario& scenario, report::ViolationRun& run);

}  // namespace holdfast::replay
