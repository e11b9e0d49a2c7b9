// The stricter rules for Holdfast's own lock. Under the faults that guarantees.h says it survives,
// a violation is a bug even if the diagnosis has an excuse that another lock would get.
#pragma once

#include <optional>

#include "reports/check/checker.h"
#include "scenarios/src/engine/classify.h"
#include "scenarios/src/model/model.h"

namespace holdfast::random {

// Returns the most severe check that shows a bug in a simulated run, or nullopt. A lock other
// than the lock core has a bug only if its diagnosis says so. `result` is the checker's.
std::optional<check::Check> find_bug(const model::Scenario& scenario,
                                     const history::History& history,
                                     const check::CheckResult& result);

// Returns true if a command shows a mistake that a correct lock never makes, even if it was
// harmless.
bool is_lead(const check::Finding& found);

}  // namespace holdfast::random
