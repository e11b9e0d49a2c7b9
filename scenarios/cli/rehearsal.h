// Rehearsal: a lock that is given as a protocol file, and that nobody ever got, is tried with
// nobody else around: when not even that works, the file is wrong, and Redis says how.
#pragma once

#include "reports/report.h"
#include "scenarios/format/model.h"

namespace holdfast::cli {

// Adds to the verdict of a run without grants: "SETTNX is answered ERR unknown command ...".
void explain_no_grants(const scenario::Scenario& scenario, report::ScenarioResult& result);

}  // namespace holdfast::cli
