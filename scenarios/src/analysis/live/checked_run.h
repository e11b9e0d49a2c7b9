// Runs a scenario once on real servers, and checks its history.
#pragma once

#include <atomic>

#include "reports/check/checker.h"
#include "scenarios/src/worlds/live/live_run.h"

namespace holdfast::analysis {

struct CheckedRun : live::LiveRecording {
  check::CheckResult check_result = {};
};

// Calls live::run_live() and the checker. The run is vacuous if it did not exercise the scenario.
// It is an environment failure if a stall of the host could explain its unexpected violations.
CheckedRun run_and_check_live(const model::Scenario& scenario, const live::LiveOptions& options,
                              const std::atomic<bool>& interrupted);

}  // namespace holdfast::analysis
