// What the calls and commands of a lock's bug show directly, whether or not its cause is known.
#pragma once

#include "reports/explain/record.h"
#include "reports/report.h"

namespace holdfast::report {

// Sets the `origin` and `needs_no_fault` of a bug that has its diagnosis. They contain no client,
// time or source line. Without the history's messages, the origin is only a call.
void identify(const Record& record, check::Finding& bug);

// Adds to `command` who last changed the key, the calls that failed before the harm, and whether
// the harmed call sent nothing. If `command` is empty, sets it to the last one before the harm.
void add_facts(const Record& record, const check::Finding& bug, FaultyCommand& command);

}  // namespace holdfast::report
