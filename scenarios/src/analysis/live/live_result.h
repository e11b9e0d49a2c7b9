// Runs the seeds of a scenario on real servers, and retries runs that prove nothing.
#pragma once

#include <atomic>

#include "scenarios/src/analysis/scenario_result.h"
#include "scenarios/src/worlds/live/live_run.h"

namespace holdfast::analysis {

// Runs the seeds of `plan` one after another, and explains an example of each violation. Ignores
// `options.seed`. Returns an interrupted result once `stop` is set. Copies the last run to `last`,
// unless that is null.
report::ScenarioResult live_result(const model::Scenario& scenario, const RunPlan& plan,
                                   live::LiveOptions options, const std::atomic<bool>& stop,
                                   history::History* last = nullptr);

}  // namespace holdfast::analysis
