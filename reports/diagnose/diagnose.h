// Finds the mistake behind a finding, from the history alone and without a reference lock.
//
// The contract has already decided whether a caller was harmed, and whether a fault excuses that.
// Nothing here can change either. A finding about keys alone harms nobody, so it gets its excuse
// here. A mistake that harmed nobody in this run, or whose harm is excused, is a weakness.
#pragma once

#include "reports/check/check_result.h"
#include "reports/check/finding.h"
#include "reports/check/record/record.h"

namespace holdfast::report {

// Returns `finding` with its cause and its origin. It must come directly from the check of the
// record's history. Takes time in proportion to the length of the history.
check::Finding diagnose(const Record& record, check::Finding finding);

}  // namespace holdfast::report
