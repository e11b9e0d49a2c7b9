// Finds out why a key stayed too long.
#pragma once

#include "reports/check/check_result.h"
#include "reports/check/finding.h"
#include "reports/check/record/record.h"

namespace holdfast::report {

// Diagnoses a finding of `key-left-behind`, whose first grant is `owner`.
Diagnosis diagnose_leak(const Record& record, const Grant& owner, const check::Finding& finding);

// Diagnoses the keys that kept `waiter` out in `finding`. Names no cause unless they blocked so
// many masters that no quorum was left.
Diagnosis diagnose_blocked_waiter(const Record& record, const Grant& waiter,
                                  const check::Finding& finding);

}  // namespace holdfast::report
