// Lists the distinct problems of a run, each with its label: bug, weakness or design limit.
// reports/diagnose/ finds the cause of each single finding.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/report.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::engine {

// Adds a suffix to the finding's title: the words of an uncaught error, or the kinds of faults
// after which the lock broke. Both need the scenario, which the diagnosis does not have.
check::Finding with_suffix(const model::Scenario& scenario, const report::Record& record,
                           check::Finding finding, const report::RedundantFaults& redundant = {});

// Returns every finding of the run with its diagnosis. If `only` is set, ignores the other checks.
std::vector<check::Finding> diagnose_all(const model::Scenario& scenario,
                                         const history::History& history,
                                         const check::CheckResult& result,
                                         std::optional<check::Check> only = std::nullopt);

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

}  // namespace holdfast::engine
