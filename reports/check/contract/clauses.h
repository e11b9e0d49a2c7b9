// What every lock owes to its callers, and what can excuse it. scenarios/docs/contract.md has the
// same two lists for users.
#pragma once

#include <cstdint>

#include "reports/check/label.h"

namespace holdfast::contract {

// Each clause is named after the harm that it forbids. leases.h defines a "lease".
enum class Clause : std::uint8_t {
  none,
  two_holders,           // A lease begins while conflicting leases take up all permits.
  extended_after_loss,   // An extend succeeds although another caller has had the lock since.
  granted_after_expiry,  // An acquire succeeds with a deadline that has passed.
  loss_not_reported,     // A lock still says that it is held long after another caller's grant.
  unordered_tokens,      // A later holder's fencing token is not higher.
  lost_undisturbed,      // Within its lease, an undisturbed holder is told of a loss,
  extend_failed,         // or an extend fails,
  reentry_failed,        // or a nested acquire of a reentrant lock fails,
  release_failed,        // or its release fails.
  refused,               // The only caller that wants a free lock does not get it.
  stalled_waiter,        // A caller keeps waiting for a lock that nobody holds.
  gives_up_early,        // An acquire fails long before the end of its wait.
  unbounded_call,        // A call outlasts its bound.
  library_crash,         // The library ends the process.
};

enum class Excuse : std::uint8_t {
  none,

  // A better lock avoids the harm, but no lock promises that.
  wall_clock,
  watchdog_gives_up,
  slow_handover,
  slow_recovery,
  split_vote,
  no_timeout,
  throws_on_loss,
  limited_extends,

  // A correct lock has the harm, too.
  pause,
  long_work,
  outage,
  late_access,
  failover,
  restart,
  eviction,
  server_clock,
  client_clock,
  abandoned_key,
};

constexpr bool is_design_limit(Excuse excuse) { return excuse >= Excuse::pause; }

// Labels a violation. One that breaks no clause and has no excuse is only suspicious.
constexpr report::Label label_of(Clause clause, Excuse excuse) {
  if (is_design_limit(excuse)) return report::Label::design_limit;
  const bool is_broken = clause != Clause::none && excuse == Excuse::none;
  return is_broken ? report::Label::bug : report::Label::weakness;
}

}  // namespace holdfast::contract
