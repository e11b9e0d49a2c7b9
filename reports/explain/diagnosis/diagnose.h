// Finds the cause of a violation from the history alone, without a reference lock.
//
// Each witness gets its own diagnosis, so a fault excuses only the violation that it caused. An
// excuse needs evidence, and must be large enough to explain the harm.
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
