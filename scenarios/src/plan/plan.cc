#include "scenarios/src/plan/plan.h"

#include <algorithm>
#include <array>

#include "scenarios/src/plan/application_trials.h"
#include "scenarios/src/plan/call_sequences.h"
#include "scenarios/src/plan/fault_pairs.h"
#include "scenarios/src/plan/many_keys.h"
#include "scenarios/src/plan/random_faults.h"
#include "scenarios/src/plan/site_trials.h"
#include "scenarios/src/plan/situations.h"

namespace holdfast::plan {
namespace {

std::vector<PlannedTrial> lock_trials(const Subject& subject, const FaultFilter& filter) {
  const TrialParts parts(subject);
  std::array sources{site_trials(subject, parts), situation_trials(subject, parts),
                     sequence_trials(subject, parts), many_keys_trials(subject, parts),
                     pair_trials(subject, parts, filter)};

  // The workloads in which the sites were found are the first trials of their source.
  std::vector<PlannedTrial> plan;
  std::ranges::copy_if(sources.front(), std::back_inserter(plan), &PlannedTrial::has_sites);
  std::erase_if(sources.front(), [](const PlannedTrial& one) { return one.has_sites; });
  std::ranges::move(workload_trials(subject, parts), std::back_inserter(plan));

  const std::size_t rounds = std::ranges::max_element(sources, {}, std::ranges::size)->size();
  for (std::size_t round = 0; round < rounds; ++round) {
    for (std::vector<PlannedTrial>& source : sources) {
      if (round < source.size()) plan.push_back(std::move(source[round]));
    }
  }
  return plan;
}

}  // namespace

std::vector<PlannedTrial> plan_trials(const Subject& subject, const FaultFilter& filter) {
  auto plan = subject.scenario.application ? application_trials(subject, filter)
                                           : lock_trials(subject, filter);
  std::erase_if(plan,
                [&](const PlannedTrial& one) { return !filter.allows_all(one.trial.faults); });
  return plan;
}

FurtherTrials further_trials(const Subject& subject, const FaultFilter& filter,
                             std::uint64_t seed) {
  const auto draw = subject.scenario.application ? random_application_trial : random_trial;
  auto random = [&subject, filter, seed, draw](std::uint64_t number) {
    return draw(subject, filter, seed, number);
  };
  if (subject.scenario.application) return random;

  const TrialParts parts(subject);
  return [random, filter, pairs = all_pairs(subject, parts, filter, seed),
          sequences = longer_sequences(subject, parts)](std::uint64_t number) {
    // Every other trial is random, and the two lists share the rest. Where a list has nothing to
    // offer, a random trial from far beyond any budget takes its place.
    if (number % 2 == 0) return random(number / 2);
    const std::optional<Trial> listed = (number % 4 == 1 ? pairs : sequences)(number / 4);
    return listed && filter.allows_all(listed->faults) ? *listed : random(UINT64_MAX - number);
  };
}

}  // namespace holdfast::plan
