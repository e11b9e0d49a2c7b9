#include "scenarios/src/analysis/witness_runs.h"

#include <algorithm>
#include <utility>

#include "reports/explain/explain.h"

namespace holdfast::analysis {

using check::Blame;
using check::Invariant;

namespace {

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
