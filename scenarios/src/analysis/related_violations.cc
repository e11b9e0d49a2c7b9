#include "scenarios/src/analysis/related_violations.h"

#include <algorithm>
#include <array>

namespace holdfast::analysis {
namespace {

bool is_damage_to_data(check::Invariant invariant) {
  using enum check::Invariant;
  constexpr std::array kDamage{stale_write, lost_update, oversold, sum, runs_once, final_check};
  return std::ranges::count(kDamage, invariant) > 0;
}

// A holder loses its key, and another client enters.
bool is_stage_of_two_holders(check::Invariant invariant) {
  using enum check::Invariant;
  constexpr std::array kStages{validity,         effective_renewal, non_owner_write,  quorum_backed,
                               undisturbed_hold, lease_exclusion,   mutual_exclusion, token_order};
  return std::ranges::count(kStages, invariant) > 0;
}

// A key stays, and the waiters do not get the lock.
bool is_stage_of_stuck_lock(check::Invariant invariant) {
  using enum check::Invariant;
  return invariant == zombie_renewal || invariant == leak || invariant == progress;
}

// Wrong data names no holder, so it may have any cause.
bool share_holder(const check::Witness& one, const check::Witness& harm) {
  if (harm.first_actor == 0) return true;
  const auto is_harmed = [&](history::GrantId grant) {
    return grant != 0 && (grant == harm.first_grant || grant == harm.second_grant);
  };
  return is_harmed(one.first_grant) || is_harmed(one.second_grant);
}

// Returns true if a result line would name `other` beside `expected`, or instead of it.
bool is_further_harm(check::Invariant expected, check::Invariant other) {
  if (check::info(other).is_felt) return true;
  const auto rank = [](check::Invariant one) { return std::ranges::find(check::kBySeverity, one); };
  return !check::info(expected).is_felt && rank(other) < rank(expected);
}

bool covers(const check::CheckResult& run, check::Invariant expected, check::Invariant other) {
  if (run[expected].state != check::State::violated) return false;
  if (other == expected) return true;

  const bool is_stuck = is_stage_of_stuck_lock(expected) && is_stage_of_stuck_lock(other);
  const bool leads_to_damage = is_damage_to_data(expected) && is_stage_of_two_holders(other);
  const bool is_shared =
      leads_to_damage || (is_stage_of_two_holders(expected) && is_stage_of_two_holders(other));
  if (is_further_harm(expected, other) && !leads_to_damage) return false;

  // One link for each resource is enough, because the checker keeps only the first few witnesses.
  std::vector<history::ResourceId> linked;
  for (const check::Witness& one : run[other].witnesses) {
    for (const check::Witness& harm : run[expected].witnesses) {
      if ((is_stuck && one.resource == harm.resource) || (is_shared && share_holder(one, harm))) {
        linked.push_back(one.resource);
      }
    }
  }
  return std::ranges::all_of(run[other].witnesses, [&](const check::Witness& one) {
    return std::ranges::count(linked, one.resource) > 0;
  });
}

}  // namespace

Outcome expected_outcome(const model::Scenario& scenario) {
  Outcome outcome;
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const auto found = scenario.expect.find(std::string(invariant.name));
    if (found != scenario.expect.end() && found->second == model::Expectation::outcome) {
      outcome.push_back(invariant.id);
    }
  }
  return outcome;
}

bool is_cause_or_effect(const check::CheckResult& run, const Outcome& outcome,
                        check::Invariant other) {
  return std::ranges::any_of(outcome, [&](auto expected) { return covers(run, expected, other); });
}

}  // namespace holdfast::analysis
