#include "scenarios/src/engine/related_violations.h"

#include <algorithm>
#include <array>

namespace holdfast::engine {
namespace {

// Returns true for the checks that may fail when a holder loses its key and another client enters.
bool is_stage_of_two_holders(check::Check check) {
  using enum check::Check;
  constexpr std::array kStages{validity,         false_renewal,   non_owner_write,  key_lost,
                               undisturbed_hold, lease_exclusion, mutual_exclusion, token_order};
  return std::ranges::count(kStages, check) > 0;
}

// Returns true for the checks that mean that a key stays, or that the waiters never get the lock.
bool is_stuck_lock(check::Check check) {
  using enum check::Check;
  return check == zombie_renewal || check == key_left_behind || check == progress;
}

// Returns true if both findings involve the same acquisition. A harm that names no holder, such as
// wrong data, matches any finding.
bool share_holder(const check::Finding& one, const check::Finding& harm) {
  if (harm.first_actor == 0) return true;
  const auto is_harmed = [&](history::GrantId grant) {
    return grant != 0 && (grant == harm.first_grant || grant == harm.second_grant);
  };
  return is_harmed(one.first_grant) || is_harmed(one.second_grant);
}

// Returns true if a result line would name `other` beside `expected`, or instead of it.
bool is_further_harm(check::Check expected, check::Check other) {
  return check::info(other).is_felt || (!check::info(expected).is_felt && other < expected);
}

bool covers(const check::CheckResult& run, check::Check expected, check::Check other) {
  if (run[expected].state != check::State::violated) return false;
  if (other == expected) return true;

  // A write to another holder's key can remove its TTL, or keep extending it.
  const bool is_stuck =
      is_stuck_lock(expected) && (is_stuck_lock(other) || other == check::Check::non_owner_write);
  const bool leads_to_damage = check::is_damage(expected) && is_stage_of_two_holders(other);
  const bool is_shared =
      leads_to_damage || (is_stage_of_two_holders(expected) && is_stage_of_two_holders(other));
  if (is_further_harm(expected, other) && !leads_to_damage) return false;

  // Collect the locks on which some finding of `other` is related to the harm. One such finding per
  // lock is enough, because the checker keeps only the first few.
  std::vector<history::ResourceId> linked;
  for (const check::Finding& one : run[other].findings) {
    for (const check::Finding& harm : run[expected].findings) {
      if ((is_stuck && one.resource == harm.resource) || (is_shared && share_holder(one, harm))) {
        linked.push_back(one.resource);
      }
    }
  }
  return std::ranges::all_of(run[other].findings, [&](const check::Finding& one) {
    return std::ranges::count(linked, one.resource) > 0;
  });
}

}  // namespace

Outcome expected_outcome(const model::Scenario& scenario) {
  Outcome outcome;
  if (scenario.outcome_text.empty()) return outcome;
  for (const auto& [name, expectation] : scenario.expect) {
    outcome.push_back(check::kBySeverity.at(check::find_check(name)));
  }
  std::ranges::sort(outcome);
  return outcome;
}

bool is_cause_or_effect(const check::CheckResult& run, const Outcome& outcome, check::Check other) {
  return std::ranges::any_of(outcome, [&](auto expected) { return covers(run, expected, other); });
}

Outcome leading_harms(const check::CheckResult& run) {
  Outcome harms;
  for (const bool is_felt : {true, false}) {
    for (const check::Check check : check::kBySeverity) {
      const bool is_harm = run[check].state == check::State::violated && !is_only_a_warning(check);
      if (!is_harm || info(check).is_felt != is_felt) continue;
      if (!is_cause_or_effect(run, harms, check)) harms.push_back(check);
    }
  }
  return harms;
}

}  // namespace holdfast::engine
