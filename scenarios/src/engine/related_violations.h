// Decides which violations an expected outcome, such as "two holders", covers.
#pragma once

#include <vector>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"

namespace holdfast::engine {

// The checks whose harm `expect` names, as in "two holders and a stale write".
using Outcome = std::vector<check::Check>;

// Returns the outcome, most severe harm first. It is empty if `expect` has another form.
Outcome expected_outcome(const model::Scenario& scenario);

// Returns true if the run has a harm of the outcome, and its violations of `other` are causes or
// effects of that harm. Both checks must be stages of the same kind of failure: two holders, or a
// stuck lock. On each lock where `other` is violated, a violation must involve one of the harmed
// holders or, for a stuck lock, that same lock. Unexpected damage to data is never covered, because
// a scenario must notice when fencing no longer prevents it.
bool is_cause_or_effect(const check::CheckResult& run, const Outcome& outcome, check::Check other);

// Returns an outcome that covers all violations of the run, and names no cause or effect of
// another of its harms.
Outcome leading_harms(const check::CheckResult& run);

// Returns true if a violation of the check only hints at a race in an application.
inline bool is_only_a_warning(check::Check check) {
  return check == check::Check::printed_overlap || check == check::Check::lock_misuse;
}

}  // namespace holdfast::engine
