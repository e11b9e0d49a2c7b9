// Finds where a lock's bug came from, whether or not its cause is known.
#pragma once

#include "reports/check/record/record.h"

namespace holdfast::report {

// Sets the `origin` and `needs_no_fault` of a bug that has its diagnosis. They contain no client,
// time or source line. Without the history's messages, the origin is only a call.
void identify(const Record& record, check::Finding& bug);

}  // namespace holdfast::report
