// Finds out why a key stayed too long, or why a call took too long.
#pragma once

#include "reports/check/checker.h"
#include "reports/explain/diagnosis/diagnosis.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// Each of these takes a witness of the invariant in its name. Its first grant must be known.
Diagnosis diagnose_leak(const Record& record, const check::CheckResult& result,
                        const check::Witness& witness);
Diagnosis diagnose_progress(const Record& record, const check::CheckResult& result,
                            const check::Witness& witness);
Diagnosis diagnose_handover(const Record& record, const check::Witness& witness);
Diagnosis diagnose_bounded_calls(const Record& record, const check::Witness& witness);

}  // namespace holdfast::report
