// The names of findings. A finding is named after the mistake that a command shows, or else after
// its excuse, or else after the clause that it breaks. No name decides a label.
// tests/scenarios/analysis/causes_test.py has an example of each.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include "reports/check/contract/clauses.h"

namespace holdfast::report {

using contract::Clause;
using contract::Excuse;

// The mistakes that the commands and keys of a run show directly.
enum class Cause : std::uint8_t {
  none,
  shared_token,
  overwritten_by_non_owner,
  deleted_by_non_owner,
  extended_by_non_owner,
  zombie_renewal,
  key_without_ttl,
  short_ttl,
  long_ttl,
  acquire_ran_twice,
  deleted_by_owner,
  granted_without_quorum,
  unchecked_validity,
  renewal_recreates_key,
  false_renewal,
  key_left_behind,
  wrong_deadline,
  not_renewed,
  wait_ignored,
  busy_loop,

  // Stores and applications make no calls that the contract could judge.
  unchecked_write,
  call_outlasts_ttl,
  expired_under_holder,
  ignored_refusal,
  commit_after_unlock,
  read_before_lock,
  different_keys,
  early_unlock,
  no_lock,
  race,
  program_dies,
  work_stops,
  breaks_after,
  printed_overlap,
};

// The call of the lock that makes a mistake. Work in the background belongs to the call that
// started it, and a watchdog's commands are renewals.
enum class LockCall : std::uint8_t { acquire, renewal, release };
inline std::string_view name(LockCall call) {
  constexpr std::array kNames{"acquire", "renewal", "release"};
  return kNames[static_cast<std::size_t>(call)];
}

using Topic = std::variant<Cause, Clause, Excuse>;

struct TopicInfo {
  Topic topic;
  std::string_view name;    // The spelling in reports and file names.
  std::string_view reason;  // Complete sentences.
  std::string_view remedy;  // Empty unless it follows from the reason.
  LockCall usual_call = LockCall::acquire;
};

// Returns a row for each topic, except Clause::none and Excuse::none.
std::span<const TopicInfo> all_topics();
const TopicInfo& info(Topic topic);

}  // namespace holdfast::report
