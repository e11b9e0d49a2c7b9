// What the calls and commands of a lock's bug show directly, whether or not its cause is known.
#pragma once

#include "reports/check/diagnosis/record.h"
#include "reports/explain/text.h"
#include "reports/report.h"

namespace holdfast::report {

// Adds to `command` who last changed the key, the calls that failed before the harm, and whether
// the harmed call sent nothing. If `command` is empty, sets it to the last one before the harm.
void add_facts(const Record& record, const check::Finding& bug, FaultyCommand& command);

}  // namespace holdfast::report
