// Lists the distinct problems of a run, each with its label: bug, weakness or design limit.
// reports/check/diagnosis/ finds the cause of each single finding.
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

// Like the overload above, for the latest run of `run`. If that run has a bug but recorded no
// messages, simulates it again with them, so that the finding can name the faulty command.
std::vector<check::Finding> classify(const model::Scenario& scenario, simulated::SimRun& run,
                                     const check::CheckResult& result,
                                     std::optional<check::Check> only);

// Sets run.labels: first the explained violation, then the run's other bugs and weaknesses, and
// last the design limit "long work" if work that outlasts the lease would alone cause two holders.
// run.explanation must already be set.
void add_labels(const model::Scenario& scenario, report::ViolationRun& run);

// Explains `finding`, which classify() found in `run`, instead of the run's first one.
void explain_violation(const check::Finding& finding, report::ViolationRun& run);

}  // namespace holdfast::analysis
