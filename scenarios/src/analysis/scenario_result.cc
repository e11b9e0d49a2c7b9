#include "scenarios/src/analysis/scenario_result.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/analysis/expectations.h"
#include "scenarios/src/analysis/fixes.h"
#include "scenarios/src/analysis/negative_controls.h"
#include "scenarios/src/analysis/replays.h"
#include "scenarios/src/analysis/source_location.h"

namespace holdfast::analysis {
namespace {

void mark_interrupted(report::ScenarioResult& result) {
  result.interrupted = true;
  result.met = false;
  result.not_met_reason.clear();
  result.verdict_text = result.runs == 0 ? "interrupted" : "interrupted; " + result.verdict_text;
}

// Returns true if the hundreds of replays that test the fixes take only about a second.
bool is_fast_to_replay(const history::History& history) {
  return !history.setup.has_child_processes() && history.kernel_events <= 10'000;
}

using check::Blame;
using check::Invariant;

// A kind of violation for which the report needs an example.
struct Example {
  Invariant focus = Invariant::mutual_exclusion;
  Blame blame = Blame::none;  // Blame::none matches any overlap.
  std::uint64_t seed = 0;     // The lowest seed with this violation.
  bool expected = true;
};

// Lists each kind of overlap and each violated invariant. Unexpected ones come first, and otherwise
// the most severe.
std::vector<Example> examples(const report::ScenarioResult& result) {
  const auto count_of = [&](Invariant invariant) {
    return std::ranges::find(result.invariants, invariant, &report::InvariantCount::invariant);
  };
  const auto none = result.invariants.end();

  std::vector<Example> all;
  for (const auto& kind : result.kinds) {
    const bool sections_overlap = kind.blame != Blame::only_leases_overlap;
    const Invariant focus =
        sections_overlap ? Invariant::mutual_exclusion : Invariant::lease_exclusion;
    all.push_back(
        {focus, kind.blame, kind.first_seed, count_of(focus) == none || count_of(focus)->met});
  }
  for (const Invariant invariant : check::kBySeverity) {
    const auto count = count_of(invariant);
    if (count == none || !count->first_violated_seed) continue;
    all.push_back({invariant, Blame::none, *count->first_violated_seed, count->met});
  }

  std::ranges::stable_sort(all, {}, &Example::expected);
  return all;
}

// Returns true if `run` already shows the kind of violation that `example` stands for.
bool covers(const report::ViolationRun& run, const Example& example) {
  if (example.blame != Blame::none) return run.check_result.blame == example.blame;
  return run.check_result[example.focus].state == check::State::violated;
}

}  // namespace

report::ScenarioResult simulated_result(const model::Scenario& scenario, const RunPlan& plan,
                                        const BatchResult& batch, const std::atomic<bool>& stop) {
  const auto start = std::chrono::steady_clock::now();
  auto result = conclude(scenario, history::World::sim, plan.first_seed, batch);

  // The batch has only counters, so replay the seeds that the report shows.
  const auto record = [&](std::uint64_t seed) {
    return record_violation(scenario, seed, plan.rerun_command(seed));
  };
  result.violations =
      witness_runs(result, record, [&](const auto& run, check::Invariant invariant) {
        return redundant_faults(scenario, run, invariant);
      });

  for (report::ViolationRun& run : result.violations) {
    add_labels(scenario, run);
    locate_source(scenario, run);

    // A forged shard can name a seed that has no violation.
    const bool is_violated = run.check_result.verdict == check::RunVerdict::violated;
    const bool is_wanted = plan.always_test_fixes || is_fast_to_replay(run.history);
    if (!is_violated || !is_wanted || stop) continue;
    run.fixes =
        test_fixes(scenario, run.seed, run.explanation.invariant, [&] { return stop.load(); });
  }

  if (plan.trace && !stop) {
    const auto known =
        std::ranges::find(result.violations, plan.first_seed, &report::ViolationRun::seed);
    result.traces = {as_trace(known == result.violations.end() ? record(plan.first_seed) : *known)};
  }

  check_completeness(scenario, plan, stop, result);
  result.seconds = batch.seconds + seconds_since(start);
  return result;
}

report::ViolationRun as_trace(report::ViolationRun run) {
  run.is_trace = true;
  run.reproduce += " --trace";
  if (run.explanation.sentence.empty()) {
    run.explanation = report::explain(run.history, run.check_result);
  }
  return run;
}

void check_completeness(const model::Scenario& scenario, const RunPlan& plan,
                        const std::atomic<bool>& stop, report::ScenarioResult& result) {
  if (result.runs < plan.seeds) mark_interrupted(result);
  if (!result.met || !plan.check_controls) return;

  result.not_met_reason = uncaught_control(scenario, scenario.seeds, stop);
  result.met = result.not_met_reason.empty();
  if (!result.met && stop) mark_interrupted(result);
}

std::vector<report::ViolationRun> witness_runs(
    const report::ScenarioResult& result,
    const std::function<report::ViolationRun(std::uint64_t seed)>& record,
    const std::function<report::RedundantFaults(const report::ViolationRun&, Invariant)>&
        redundant) {
  std::vector<report::ViolationRun> runs;
  for (const Example& example : examples(result)) {
    const auto shows_it = [&](const auto& run) { return covers(run, example); };
    if (std::ranges::any_of(runs, shows_it) || runs.size() == kMaxWitnessRuns) continue;

    report::ViolationRun run = record(example.seed);
    if (redundant) run.redundant_faults = redundant(run, example.focus);
    run.explanation =
        report::explain(run.history, run.check_result, example.focus, run.redundant_faults);
    runs.push_back(std::move(run));
  }
  return runs;
}

}  // namespace holdfast::analysis
