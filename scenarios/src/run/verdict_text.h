// Formats the one-line summaries of a scenario's expectations and results.
#pragma once

#include <string>

#include "reports/report.h"
#include "scenarios/src/engine/tally.h"
#include "scenarios/src/model/model.h"

namespace holdfast::run {

// Returns, for example, "no violation" or "violated: mutual-exclusion".
std::string expectation_text(const model::Scenario& scenario);

// Returns, for example, "violated in 3 of 1,000". The counts and `met` in `result` must already be
// set.
std::string verdict_text(const model::Scenario& scenario, const report::ScenarioResult& result,
                         const engine::Tally& tally);

// Describes CheckResult::ttl_margin, which must be positive.
std::string ttl_margin_text(history::Nanos margin);

}  // namespace holdfast::run
