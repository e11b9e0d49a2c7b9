// The seeds of a scenario, as a source of trials.
#pragma once

#include "scenarios/src/engine/runner.h"
#include "scenarios/src/engine/tally.h"

namespace holdfast::run {

// Returns the tally of one run, which may be simulated or live.
engine::Tally tally_run(const model::Scenario& scenario, const history::History& history,
                        const check::CheckResult& result);

// Simulates the scenario's seeds. The result has fewer runs if options.should_stop() ends the work.
engine::Tally tally_seeds(const model::Scenario& scenario, engine::Seeds seeds,
                          const engine::RunnerOptions& options = {});

}  // namespace holdfast::run
