// Classifies how a violation came about, so that similar violations can be grouped.
#pragma once

#include <cstdint>
#include <string_view>

#include "reports/check/checker.h"

namespace holdfast::report {

enum class Mechanism : std::uint8_t {
  other,  // The invariant's definition is the best description.

  // How the holder's key disappeared. If it did so in several ways, the last one listed counts.
  expired_during_work,    // The critical section was longer than the lease.
  expired_during_outage,  // Renewals were sent, but did not arrive.
  expired_during_pause,
  expired_during_acquire,  // The key was gone before the acquire returned.
  client_clock,            // The holder's clock was slow, or produced a wrong deadline.
  server_clock,
  evicted,  // Includes a flush.
  lost_in_restart,
  lost_in_failover,
  short_ttl,         // The client set a shorter TTL than the declared lease.
  deleted_by_owner,  // For example, by the cleanup of an earlier attempt.
  overwritten_by_non_owner,
  deleted_by_non_owner,

  // The holder did not lose its key.
  extended_by_non_owner,
  granted_without_quorum,
  admitted_too_many,  // A shared lock stored more holders than it allows.
  different_locks,
  delayed_write,  // A write arrived after its sender had released the lock.
  key_left_behind,
  key_without_ttl,
  long_ttl,  // The client set a longer TTL than the declared lease.
  acquire_ran_twice,
};

// Returns true if the mechanisms differ at most in what the holder was doing when its TTL ran out.
constexpr bool is_similar(Mechanism a, Mechanism b) {
  const auto on_time = [](Mechanism one) {
    using enum Mechanism;
    return one == expired_during_work || one == expired_during_outage ||
           one == expired_during_pause || one == expired_during_acquire;
  };
  return a == b || (on_time(a) && on_time(b));
}

// Returns a name that is usable in a file name, such as "expired-during-pause".
std::string_view name(Mechanism mechanism);

// Classifies one violation of `invariant`. Costs about as much as checking the history.
Mechanism mechanism(const history::History& history, check::Invariant invariant,
                    const check::Witness& witness);

}  // namespace holdfast::report
