// Describes the requests behind a violation of an application, step by step.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Replays an application's violation, and sets run.location to the steps of the requests involved.
// For a bug, each step gets its source line. For a weakness, only the faulty step does.
void show_collision(const model::Scenario& scenario, report::ViolationRun& run);

}  // namespace holdfast::replay
