// Formats the one-line summaries of a scenario's expectations and results.
#pragma once

#include <string>

#include "reports/report.h"
#include "scenarios/src/analysis/run_statistics.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// Returns, for example, "all hold" or "violated: mutual-exclusion".
std::string expectation_text(const model::Scenario& scenario);

// Returns, for example, "violated in 3 of 1,000". The counts in `result` must already be set.
std::string verdict_text(const model::Scenario& scenario, const report::ScenarioResult& result,
                         const RunStatistics& statistics);

// Sends the acquire steps of the scenario's protocol file to an empty simulated server. Returns a
// clause about the first unexpected reply, or "".
std::string uncontended_failure_text(const model::Scenario& scenario);

// Describes CheckResult::ttl_margin, which must be positive.
std::string ttl_margin_text(history::Nanos margin);

}  // namespace holdfast::analysis
