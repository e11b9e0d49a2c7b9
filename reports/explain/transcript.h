// Lists what happened in a run: the calls in order, the commands of each, and the faults. Unlike a
// cause, the list is true whatever the lock's design.
#pragma once

#include <vector>

#include "reports/check/record/record.h"
#include "reports/report.h"

namespace holdfast::report {

// Returns about one screen of rows, up to the harm of `finding` or, if that is null, to the end of
// the run. Marks the row of `faulty`. The rows have no source lines yet.
Transcript transcribe(const Record& record, const check::Finding* finding,
                      const FaultyCommand& faulty);

}  // namespace holdfast::report
