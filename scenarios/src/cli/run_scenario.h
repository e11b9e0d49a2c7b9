// Applies the command line's options to the runs of one scenario in one world. After SIGINT or
// SIGTERM, the functions return early, with ScenarioResult::interrupted set.
#pragma once

#include "reports/report.h"
#include "scenarios/src/analysis/batch.h"
#include "scenarios/src/cli/run_options.h"
#include "scenarios/src/model/model.h"

namespace holdfast::cli {

// Simulates the scenario's seeds, or a shard's `share` of them.
analysis::BatchResult simulate(const model::Scenario& scenario, const RunOptions& options,
                               analysis::Share share = {});

// Evaluates the batch of all seeds, and records an example of each violation.
report::ScenarioResult evaluate_batch(const model::Scenario& scenario, const RunOptions& options,
                                      const analysis::BatchResult& batch);

// Runs the seeds one after another on real servers and records an example of each violation.
// Copies the last run to `last`, unless that is null.
report::ScenarioResult run_live(const model::Scenario& scenario, const RunOptions& options,
                                history::History* last = nullptr);

}  // namespace holdfast::cli
