#include "scenarios/src/analysis/related_violations.h"

#include <algorithm>
#include <array>

namespace holdfast::analysis {
namespace {

// A holder loses its key, another client enters, and the data is damaged.
bool is_stage_of_two_holders(check::Invariant invariant) {
  using enum check::Invariant;
  constexpr std::array kStages{validity,         effective_renewal, non_owner_write,  quorum_backed,
                               undisturbed_hold, lease_exclusion,   mutual_exclusion, token_order,
                               stale_write,      lost_update,       oversold,         sum,
                               runs_once,        final_check};
  return std::ranges::count(kStages, invariant) > 0;
}

// A key stays, and the waiters do not get the lock.
bool is_stage_of_stuck_lock(check::Invariant invariant) {
  using enum check::Invariant;
  return invariant == zombie_renewal || invariant == leak || invariant == progress;
}

// Wrong data names no holder. As the expected `harm`, it may have any cause. Otherwise it must have
// occurred while one of that harm's holders was at work.
bool share_holder(const check::Witness& one, const check::Witness& harm) {
  if (harm.first_actor == 0) return true;
  if (one.first_actor == 0) {
    return one.overlap.end >= harm.overlap.begin &&
           one.overlap.end <= std::max(harm.first.end, harm.second.end);
  }

  const auto is_harmed = [&](history::GrantId grant) {
    return grant != 0 && (grant == harm.first_grant || grant == harm.second_grant);
  };
  return is_harmed(one.first_grant) || is_harmed(one.second_grant);
}

}  // namespace

std::optional<check::Invariant> expected_outcome(const model::Scenario& scenario) {
  for (const auto& [name, expected] : scenario.expect) {
    if (expected != model::Expectation::outcome) continue;
    return static_cast<check::Invariant>(check::find_invariant(name));
  }
  return std::nullopt;
}

bool is_cause_or_effect(const check::CheckResult& run, std::optional<check::Invariant> outcome,
                        check::Invariant other) {
  if (!outcome || run[*outcome].state != check::State::violated) return false;
  const bool is_stuck = is_stage_of_stuck_lock(*outcome) && is_stage_of_stuck_lock(other);
  const bool is_shared = is_stage_of_two_holders(*outcome) && is_stage_of_two_holders(other);

  // One link for each resource is enough, because the checker keeps only the first few witnesses.
  std::vector<history::ResourceId> linked;
  for (const check::Witness& one : run[other].witnesses) {
    for (const check::Witness& harm : run[*outcome].witnesses) {
      if ((is_stuck && one.resource == harm.resource) || (is_shared && share_holder(one, harm))) {
        linked.push_back(one.resource);
      }
    }
  }
  return std::ranges::all_of(run[other].witnesses, [&](const check::Witness& one) {
    return std::ranges::count(linked, one.resource) > 0;
  });
}

}  // namespace holdfast::analysis
