#include "scenarios/src/analysis/live/checked_run.h"

#include <string>

#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/expected_milestones.h"
#include "scenarios/src/analysis/live/host_stall.h"
#include "scenarios/src/model/requires.h"
#include "scenarios/src/model/scale.h"

namespace holdfast::analysis {
namespace {

// Describes something that the scenario depends on but the run lacks, or returns an empty string.
std::string missing_precondition(const model::Scenario& scenario, const history::History& history) {
  for (const model::RequiredFact& fact : scenario.required_facts) {
    if (!model::occurred(fact, history)) return fact.text;
  }
  if (const auto promotion = missing_promotion(scenario, history)) return *promotion;
  return ineffective_fault(scenario).value_or("");
}

}  // namespace

CheckedRun run_and_check_live(const model::Scenario& scenario, const live::LiveOptions& options,
                              const std::atomic<bool>& interrupted) {
  CheckedRun result{live::run_live(scenario, options, interrupted)};
  const model::Scenario scaled = model::scaled(scenario, options.scale);
  const bool completed = result.environment_failure.empty();
  check::Checker checker;
  result.check_result =
      checker.check(result.history, completed ? missing_precondition(scaled, result.history) : "");

  // The checker already allows for stalls as long as the slack. If a longer one could explain the
  // violations, report it instead of blaming the lock.
  const Duration slack(result.history.setup.slack);
  if (result.stall > slack &&
      may_be_caused_by_stall(result.stall + slack, scaled, result.check_result)) {
    result.history.events.clear();
    result.fail("the host stalled for " + report::span(result.stall.count()) + " during the run");
    result.check_result = checker.check(result.history, {});
  }
  return result;
}

}  // namespace holdfast::analysis
