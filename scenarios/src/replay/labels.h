// Chooses the findings that the report of one run names.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Sets run.labels: first the explained violation, then the run's other bugs and weaknesses, and
// last the design limit "long work" if work that outlasts the lease would alone cause two holders.
// run.explanation must already be set.
void add_labels(const model::Scenario& scenario, report::ViolationRun& run);

// Explains `finding`, which classify() found in `run`, instead of the run's first one.
void explain_violation(const check::Finding& finding, report::ViolationRun& run);

}  // namespace holdfast::replay
