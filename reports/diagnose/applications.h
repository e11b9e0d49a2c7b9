// Names the cause of an application's violation, from the pattern in its traffic.
#pragma once

#include "reports/check/check_result.h"
#include "reports/check/finding.h"
#include "reports/check/record/record.h"

namespace holdfast::report {

Diagnosis diagnose_application(const Record& record, const check::Finding& finding);

}  // namespace holdfast::report
