#include "scenarios/src/plan/plan.h"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <set>

#include "scenarios/src/plan/application_trials.h"
#include "scenarios/src/plan/call_sequences.h"
#include "scenarios/src/plan/fault_pairs.h"
#include "scenarios/src/plan/giving_up.h"
#include "scenarios/src/plan/many_keys.h"
#include "scenarios/src/plan/random_faults.h"
#include "scenarios/src/plan/site_trials.h"
#include "scenarios/src/plan/situations.h"

namespace holdfast::plan {
namespace {

std::vector<PlannedTrial> lock_trials(const Subject& subject, const FaultFilter& filter) {
  const TrialParts parts(subject);
  std::vector<PlannedTrial> plan, repetitions;
  std::map<std::string, std::set<std::string>> commands_by_fault;
  std::multimap<std::size_t, PlannedTrial> first_tries;  // The faults take turns.
  for (PlannedTrial& one : site_trials(subject, parts)) {
    std::set<std::string>& commands = commands_by_fault[one.fault];
    if (!one.has_sites && commands.insert(one.command).second) {
      first_tries.emplace(commands.size(), std::move(one));
    } else {
      (one.has_sites ? plan : repetitions).push_back(std::move(one));
    }
  }
  std::ranges::move(workload_trials(subject, parts), std::back_inserter(plan));
  std::ranges::move(first_tries | std::views::values, std::back_inserter(plan));
  std::ranges::move(giving_up_trials(subject, parts), std::back_inserter(plan));

  std::array sources{std::move(repetitions), situation_trials(subject, parts),
                     sequence_trials(subject, parts), many_keys_trials(subject, parts),
                     pair_trials(subject, parts, filter)};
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

std::vector<PlannedTrial> trials_without_waiting(const Subject& subject) {
  // In a hold of this length a waiter polls a few times, and a client's usual timeouts can pass.
  const FullLockOptions& lock = subject.scenario.lock.options;
  const Duration hold = std::max<Duration>(Ms(2'000), 10 * lock.retry);
  // Below the first limit, a planned wait has only a few hundred polls. Within the second, all
  // clients of a workload have had their turns.
  constexpr int kShortestTtlInHolds = 50, kRunInHolds = 10;
  if (subject.scenario.application || subject.scenario.lock.is_built_in() ||
      lock.ttl <= kShortestTtlInHolds * hold) {
    return {};
  }

  const TrialParts parts(subject);
  TrialParts brief = parts;
  brief.ttl = hold;
  std::vector<PlannedTrial> trials = base_trials(brief);
  for (PlannedTrial& one : trials) one.trial.workload.until_ms = to_ms(kRunInHolds * hold);

  const auto needs_no_waiting = [&](const PlannedTrial& one) {
    return one.trial.faults.empty() && one.trial.workload.active_ms < to_ms(lock.ttl);
  };
  for (const auto& source : {many_keys_trials(subject, parts), sequence_trials(subject, parts)}) {
    std::ranges::copy_if(source, std::back_inserter(trials), needs_no_waiting);
  }
  return trials;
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
