// Explains a violation from the history alone, without a reference lock.
//
// The contract has already decided whether the violation is a bug, and nothing here can change
// that. A mistake that harmed nobody in this run is a weakness.
#pragma once

#include "reports/check/checker.h"
#include "reports/check/finding.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// Returns `finding` with its cause and its origin. It must come directly from the check of the
// record's history. Takes time in proportion to the length of the history.
check::Finding diagnose(const Record& record, check::Finding finding);

}  // namespace holdfast::report
