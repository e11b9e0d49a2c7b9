// Decides which violations an expected outcome, such as "two holders", covers.
#pragma once

#include <optional>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// Returns the invariant whose harm `expect` names, as in "two holders", if it has that form.
std::optional<check::Invariant> expected_outcome(const model::Scenario& scenario);

// Returns true if the run has the outcome, and its violations of `other` are causes or effects of
// it. Both must be stages of one kind of failure. On each lock or resource where `other` is
// violated, that must involve a holder of the outcome or, for a stuck lock, the same lock.
bool is_cause_or_effect(const check::CheckResult& run, std::optional<check::Invariant> outcome,
                        check::Invariant other);

}  // namespace holdfast::analysis
