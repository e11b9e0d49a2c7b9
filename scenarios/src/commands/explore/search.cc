#include "scenarios/src/commands/explore/search.h"

#include <algorithm>
#include <vector>

#include "scenarios/src/commands/explore/fixed_trials.h"
#include "scenarios/src/commands/explore/placements.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

void keep_best(SearchResult& result, const std::string& group, const Example& example) {
  Example& best = result.examples.try_emplace(group, example).first->second;
  const std::uint64_t first_run = std::min(best.first_run, example.first_run);
  if (example.rank < best.rank) best = example;
  best.first_run = first_run;
}

// Counts what the run exercised: its grants, the invariants that it checked and its faults.
void add_coverage(const model::Scenario& scenario, const history::History& history,
                  const check::CheckResult& checked, const SearchOptions& options,
                  SearchResult& result) {
  result.grants += checked.grants;
  result.contended_grants += checked.contended_grants;
  result.ttl_margin = std::max(result.ttl_margin, checked.ttl_margin);
  if (!history.setup.evidence.server_keys) {
    result.key_gap = std::max(result.key_gap, history.setup.evidence.key_gap);
  }

  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const bool is_wanted = !options.invariant || options.invariant == invariant.id;
    if (!is_wanted || checked[invariant.id].state == check::State::not_checked) continue;
    ++result.checked[std::string(invariant.name)];
  }

  for (const history::Event& event : history.events) {
    if (!event.is(history::Kind::fault_fired)) continue;
    const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    ++result.faults[std::string(kind_of(fault).name())];
  }
}

// Simulates the trial with the number `index`, and adds its coverage and violations to `result`.
void run_trial(const Subject& subject, const SearchOptions& options, const Trial& trial,
               std::uint64_t index, bool is_fixed, SearchResult& result) {
  const auto scenario = subject.scenario_of(trial);
  if (!scenario) {
    ++result.runs;
    ++result.unfinished;
    return;
  }

  simulated::SimRun run(*scenario);
  const check::CheckResult& checked = run.run(kTrialSeed);
  auto violations = analysis::classify(*scenario, run.history(), checked, options.invariant);

  ++result.runs;
  if (checked.verdict == check::RunVerdict::out_of_budget) ++result.unfinished;
  add_coverage(*scenario, run.history(), checked, options, result);

  for (const analysis::Violation& violation : violations) {
    // With drivers, shrinking is too slow to spend on anything but bugs.
    const bool is_costly = !is_fixed && !violation.is_bug() && uses_drivers(*scenario);
    keep_best(result, violation.group(),
              {.trial = trial_text(*scenario),
               .invariant = violation.invariant,
               .rank = {violation.symptom_of.has_value(), is_costly,
                        violation.diagnosis.is_overdetermined, violation.severity_rank(),
                        scenario->faults.size(), run.history().events.size(), index},
               .first_run = index + 1,
               .is_fixed = is_fixed});
  }
  std::erase_if(violations, [](const analysis::Violation& one) { return one.symptom_of; });
  options.on_run(violations);
}

// Runs the fixed and then the random trials whose numbers belong to `share`.
SearchResult run_swarm(const Subject& subject, const SearchOptions& options,
                       analysis::Share share) {
  // Drivers are too slow to hit a narrow race by chance, so they also get placed faults.
  std::vector<Trial> placed;
  if (uses_drivers(subject.scenario) && options.filter.max_faults > 0) {
    placed = client_interruptions(subject, options.filter);
  }
  const std::vector<Trial> fixed = fixed_trials(subject, options.filter);

  // Of the later numbers, the odd ones go to the placed trials while those last.
  const auto later_trial = [&](std::uint64_t number) {
    const std::uint64_t placed_before = std::min<std::uint64_t>(number / 2, placed.size());
    if (number % 2 == 1 && placed_before < placed.size()) return placed[placed_before];
    return random_trial(subject, options.filter, options.seed, number - placed_before);
  };

  SearchResult result;
  for (std::uint64_t next = share.first; next < options.runs && !options.should_stop();
       next += share.stride) {
    const bool is_fixed = next < fixed.size();
    const Trial trial =
        is_fixed ? with_final_durations(subject, fixed[next]) : later_trial(next - fixed.size());
    run_trial(subject, options, trial, next, is_fixed, result);
  }
  return result;
}

// Runs the placements whose numbers belong to `share`. Fewer faults come first.
SearchResult run_exhaustive(const Subject& subject, const SearchOptions& options,
                            analysis::Share share) {
  // Every job enumerates all placements, which is cheap, and runs only its own.
  SearchResult result;
  std::uint64_t index = 0, next = share.first;
  const auto visit = [&](const Trial& trial) {
    if (index == options.runs || options.should_stop()) return false;
    if (index++ != next) return true;
    run_trial(subject, options, trial, next, /*is_fixed=*/false, result);
    next += share.stride;
    return true;
  };

  for (std::size_t depth = 0; depth <= options.filter.max_faults; ++depth) {
    if (!for_each_placement(subject, options.filter, depth, visit)) {
      result.incomplete_depth = depth;
      break;
    }
  }
  return result;
}

}  // namespace

void SearchResult::add(const SearchResult& other) {
  runs += other.runs;
  unfinished += other.unfinished;
  grants += other.grants;
  contended_grants += other.contended_grants;
  ttl_margin = std::max(ttl_margin, other.ttl_margin);
  key_gap = std::max(key_gap, other.key_gap);
  for (const auto& [kind, count] : other.faults) faults[kind] += count;
  for (const auto& [invariant, count] : other.checked) checked[invariant] += count;
  for (const auto& [group, example] : other.examples) keep_best(*this, group, example);
  incomplete_depth = std::min(incomplete_depth, other.incomplete_depth);
}

SearchResult search(const Subject& subject, const SearchOptions& options) {
  const auto strategy = options.exhaustive ? run_exhaustive : run_swarm;
  return analysis::run_batch(options.runs, options.share, options.jobs, [&](analysis::Share share) {
    return strategy(subject, options, share);
  });
}

}  // namespace holdfast::explore
