// Turns a saved finding into a test that the corrected lock must pass: `holdfast run --fixed`.
//
// The test cannot expect every invariant to hold, because the finding's faults may also reach a
// design limit, such as a pause that outlasts the lease. It therefore judges the causes.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "scenarios/src/analysis/scenario_result.h"
#include "scenarios/src/model/parse.h"

namespace holdfast::explore {

// Returns `finding` with the servers, resources and lock that its explored file has now, after the
// overrides in `set`. Keeps the finding's TTL, because all of its times are in proportion to that.
// Returns errors if the file is missing or invalid, or no longer fits the clients and faults. May
// throw external::Failure.
model::ParseResult with_current_lock(const model::Scenario& finding,
                                     std::map<std::string, std::string> set);

// Simulates a result of with_current_lock(). The result is not met if a run has a bug or the
// finding's cause, or if no run could have shown one. A fault that waits for a client's nth command
// is also tried at the commands nearby, so that merely renumbering them does not pass. A short
// search for the cause follows, unless it is a design limit.
report::ScenarioResult test_corrected_lock(const model::Scenario& scenario,
                                           const analysis::RunPlan& plan,
                                           const std::atomic<bool>& stop);

}  // namespace holdfast::explore
