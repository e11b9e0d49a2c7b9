// Explains a violation from the history alone, without a reference lock.
//
// The contract has already decided whether the violation is a bug, and nothing here can change
// that. A mistake that harmed nobody in this run is a weakness.
#pragma once

#include "reports/check/checker.h"
#include "reports/explain/diagnosis/diagnosis.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// `witness` must be one of `result[invariant]`, and `result` must be that of the record's history.
// Takes time in proportion to the length of the history.
Diagnosis diagnose(const Record& record, const check::CheckResult& result,
                   check::Invariant invariant, const check::Witness& witness);

}  // namespace holdfast::report
