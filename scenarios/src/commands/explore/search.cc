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

void run_trial(const Subject& subject, const SearchOptions& options, const std::string& trial,
               std::uint64_t index, SearchResult& result) {
  ++result.runs;
  const auto scenario = subject.parse(trial);
  if (!scenario) {
    ++result.unfinished;
    return;
  }
  simulated::SimRun run(*scenario);
  const check::CheckResult& checked = run.run(kTrialSeed);
  if (checked.verdict == check::RunVerdict::out_of_budget) ++result.unfinished;
  result.grants += checked.grants;
  result.contended_grants += checked.contended_grants;
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    if (checked[invariant.id].state == check::State::not_checked) continue;
    if (options.invariant.value_or(invariant.id) != invariant.id) continue;
    ++result.checked[std::string(invariant.name)];
  }
  for (const history::Event& event : run.history().events) {
    if (!event.is(history::Kind::fault_fired)) continue;
    const auto& fault = scenario->faults[static_cast<std::size_t>(event.fault_number() - 1)];
    ++result.faults[std::string(kind_of(fault).name())];
  }
  const auto violation = analysis::classify(*scenario, run.history(), checked, options.invariant);
  if (violation) {
    keep_best(result, violation->group,
              {trial,
               violation->invariant,
               {violation->limits.count(), violation->severity_rank(), scenario->faults.size(),
                run.history().events.size(), index}});
  }
  options.on_run(violation);
}

SearchResult run_share(const Subject& subject, const SearchOptions& options,
                       analysis::Share share) {
  SearchResult result;
  std::uint64_t next = share.first;
  if (!options.exhaustive) {
    // Drivers are too slow to hit a narrow race by chance, so placed and random trials alternate.
    std::vector<std::string> placed;
    if (uses_drivers(subject.scenario) && options.filter.max_faults > 0)
      placed = client_interruptions(subject, options.filter);
    for (; next < options.runs && !options.should_stop(); next += share.stride) {
      const std::uint64_t used = std::min<std::uint64_t>(next / 2, placed.size());
      const std::string trial =
          next % 2 == 1 && used < placed.size()
              ? placed[used]
              : random_trial(subject, options.filter, options.seed, next - used);
      run_trial(subject, options, trial, next, result);
    }
    return result;
  }
  // Every job enumerates all placements, which is cheap, and runs only its own.
  std::uint64_t index = 0;
  const auto visit = [&](const std::string& trial) {
    if (index == options.runs || options.should_stop()) return false;
    if (index++ != next) return true;
    run_trial(subject, options, trial, next, result);
    next += share.stride;
    return true;
  };
  for (std::size_t depth = 0; depth <= options.filter.max_faults; ++depth) {
    if (for_each_placement(subject, options.filter, depth, visit)) continue;
    result.incomplete_depth = depth;
    break;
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
  return analysis::run_batch(options.runs, options.share, options.jobs, [&](analysis::Share share) {
    return run_share(subject, options, share);
  });
}

}  // namespace holdfast::explore
