// Lists the distinct problems of a run, each with its label: bug, weakness or design limit.
// reports/explain/diagnosis/ finds the cause of each single finding.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::analysis {

// Returns the most severe finding of each Finding::key(), bugs first. If `only` is set, ignores the
// other checks.
std::vector<check::Finding> classify(const model::Scenario& scenario,
                                     const history::History& history,
                                     const check::CheckResult& result,
                                     std::optional<check::Check> only = std::nullopt);

// Does the same for the last run of `run`. If that has a bug but no messages, simulates it again,
// so that the bug's origin has its command.
std::vector<check::Finding> classify(const model::Scenario& scenario, simulated::SimRun& run,
                                     const check::CheckResult& result,
                                     std::optional<check::Check> only);

// Sets run.labels to the explained violation, followed by the run's other bugs and weaknesses,
// and by long work if that alone gives two holders.
// The run must have its explanation.
void add_labels(const model::Scenario& scenario, report::ViolationRun& run);

// Explains `finding`, which classify() found in `run`, instead of the run's first one.
void explain_violation(const check::Finding& finding, report::ViolationRun& run);

}  // namespace holdfast::analysis
