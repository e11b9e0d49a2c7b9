// Runs all seeds of one scenario in one world and evaluates the expectations. After SIGINT or
// SIGTERM, both functions return early with ScenarioResult::interrupted set.
#pragma once

#include "reports/report.h"
#include "scenarios/cli/run_options.h"
#include "scenarios/format/model.h"

namespace holdfast::cli {

// Simulates the seeds on `options.jobs` threads and records an example of each violation.
report::ScenarioResult run_simulated(const scenario::Scenario& scenario, const RunOptions& options);

// Runs the seeds one after another on real servers and records an example of each violation.
report::ScenarioResult run_live(const scenario::Scenario& scenario, const RunOptions& options);

}  // namespace holdfast::cli
