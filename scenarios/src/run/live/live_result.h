// Runs the seeds of a scenario on real servers, and retries runs that prove nothing.
#pragma once

#include <atomic>

#include <holdfast/time.h>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/run/scenario_result.h"
#include "scenarios/src/worlds/live/live_run.h"

namespace holdfast::run {

// Runs the seeds of `plan` one after another, and explains an example of each violation. Ignores
// `options.seed`. Returns an interrupted result once `stop` is set. Copies the last run to `last`,
// unless that is null.
report::ScenarioResult live_result(const model::Scenario& scenario, const RunPlan& plan,
                                   live::LiveOptions options, const std::atomic<bool>& stop,
                                   history::History* last = nullptr);

// Returns true if a host stall of this length (including tolerance) could explain every unexpected
// violation. A stall cannot explain a longer violation, or one that does not depend on timing, such
// as a write by a non-owner. Returns false if there is no unexpected violation.
bool may_be_caused_by_stall(Duration stall, const model::Scenario& scenario,
                            const check::CheckResult& check_result);

}  // namespace holdfast::run
