#include "scenarios/src/commands/explore/search.h"

#include <algorithm>
#include <vector>

#include "scenarios/src/commands/explore/placements.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

void keep_best(SearchResult& result, const std::string& group, const Example& example) {
  Example& best = result.examples.try_emplace(group, example).first->second;
  if (example.rank < best.rank) best = example;
}

// Counts what the run exercised: its grants, the invariants that it checked and its faults.
void add_coverage(const model::Scenario& scenario, const history::History& history,
                  const check::CheckResult& checked, const SearchOptions& options,
                  SearchResult& result) {
  result.grants += checked.grants;
  result.contended_grants += checked.contended_grants;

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

// Simulates the trial with the number `index`, and adds its coverage and violation to `result`.
void run_trial(const Subject& subject, const SearchOptions& options, const Trial& trial,
               std::uint64_t index, SearchResult& result) {
  ++result.runs;
  const auto scenario = subject.scenario_of(trial);
  if (!scenario) {
    ++result.unfinished;
    return;
  }

  simulated::SimRun run(*scenario);
  const check::CheckResult& checked = run.run(kTrialSeed);
  if (checked.verdict == check::RunVerdict::out_of_budget) ++result.unfinished;
  add_coverage(*scenario, run.history(), checked, options, result);

  const auto violation = analysis::classify(*scenario, run.history(), checked, options.invariant);
  if (violation) {
    keep_best(result, violation->group(),
              {.trial = trial_text(*scenario),
               .invariant = violation->invariant,
               .rank = {violation->limits.count(), violation->severity_rank(),
                        scenario->faults.size(), run.history().events.size(), index}});
  }
  options.on_run(violation);
}

// Runs the random trials whose numbers belong to `share`.
SearchResult run_swarm(const Subject& subject, const SearchOptions& options,
                       analysis::Share share) {
  // Drivers are too slow to hit a narrow race by chance, so they also get placed faults.
  std::vector<Trial> placed;
  if (uses_drivers(subject.scenario) && options.filter.max_faults > 0) {
    placed = client_interruptions(subject, options.filter);
  }

  // The odd numbers go to the placed trials while those last. All other numbers go to random ones.
  SearchResult result;
  for (std::uint64_t next = share.first; next < options.runs && !options.should_stop();
       next += share.stride) {
    const std::uint64_t placed_before = std::min<std::uint64_t>(next / 2, placed.size());
    const bool is_placed = next % 2 == 1 && placed_before < placed.size();
    const Trial trial =
        is_placed ? placed[placed_before]
                  : random_trial(subject, options.filter, options.seed, next - placed_before);
    run_trial(subject, options, trial, next, result);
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
    run_trial(subject, options, trial, next, result);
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
