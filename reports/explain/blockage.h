// Finds what kept a waiter from a lock that nobody held. It states only what the history records.
#pragma once

#include "reports/check/record/record.h"
#include "reports/report.h"

namespace holdfast::report {

// Describes the obstacles in each part of the blocked time, without a remedy. `measured` must have
// a waiter.
Blockage find_blockage(const Record& record, const check::Measurement& measured);

}  // namespace holdfast::report
