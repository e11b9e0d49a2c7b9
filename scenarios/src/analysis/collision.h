// Describes the requests behind a violation of an application, step by step.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// Sets run.location to the requests behind an application's violation, from a replay. Each step of
// a bug gets its source line, and of a weakness only the faulty one.
void show_collision(const model::Scenario& scenario, report::ViolationRun& run);

}  // namespace holdfast::analysis
