// Decides whether a stall of the whole host invalidates the verdict of a live run.
#pragma once

#include <holdfast/time.h>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// Returns true if a host stall of this length (including tolerance) could explain every unexpected
// violation. A stall cannot explain a longer violation, or one that does not depend on timing, such
// as a write by a non-owner. Returns false if there is no unexpected violation.
bool may_be_caused_by_stall(Duration stall, const model::Scenario& scenario,
                            const check::CheckResult& check_result);

}  // namespace holdfast::analysis
