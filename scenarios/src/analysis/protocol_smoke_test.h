// Diagnoses a protocol file with which no client ever acquired the lock.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// If there were no grants, tries an uncontended acquire on an empty simulated server. Appends the
// first unexpected reply to the verdict.
void explain_no_grants(const model::Scenario& scenario, report::ScenarioResult& result);

}  // namespace holdfast::analysis
