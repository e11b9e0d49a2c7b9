// Chooses and classifies the violation to explain. explain() itself is declared in
// reports/report.h.
#pragma once

#include "reports/report.h"

namespace holdfast::report {

// Returns the numeric value of the most severe violated check, or check::kChecks if there
// is none.
std::size_t most_severe(const check::CheckResult& check_result);

// Returns the finding that reports explain: the first bug, or else the first in which leases
// overlap, or else the first. The check must have a finding.
const check::Finding& worst_finding(const check::CheckResult& check_result, check::Check check);

}  // namespace holdfast::report
