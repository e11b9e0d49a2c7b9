// The harm that a run did to the callers of a lock. A measurement knows no excuse, and does not ask
// what the lock promises, so it means the same for every lock and in both worlds.
// Whether that harm is a bug is a separate question, which contract/contract.h answers.
#pragma once

#include <cstdint>
#include <limits>

#include "reports/check/interval.h"
#include "reports/history/event.h"

namespace holdfast::check {

// What happened to the guarded resources. Later values are worse.
enum class DataState : std::uint8_t {
  // There is no resource, or the lock is a semaphore, which orders no accesses, or the run had two
  // holders but no access.
  not_tested,
  safe,
  fenced,   // A resource rejected or ignored an access, and nothing was damaged.
  damaged,  // A resource accepted a stale write, lost an update, or failed one of its checks.
};

inline constexpr history::Nanos kForEver = std::numeric_limits<history::Nanos>::max();

struct Measurement {
  bool two_holders = false;  // For a semaphore: more holders than permits.
  DataState data = DataState::not_tested;

  // The longest time for which a caller wanted a lock under which nobody could do a job: nobody
  // held it, or the resource rejected all accesses of its holder. Time in which a fault was in
  // progress does not count, unless a failover got around that fault. The value is kForEver if it
  // exceeded longest_stall(), and nobody got the lock again before the run ended.
  history::Nanos blocked = 0;
  history::Nanos blocked_from = 0, blocked_to = 0;  // When that time began and ended.
  Interval without_fault = {};                      // Its longest part without a fault in progress.
  history::Nanos blocked_at = 0;                    // The middle of that part.
  history::ActorId waiter = 0;                      // The caller. 0 if `blocked` is 0.
};

}  // namespace holdfast::check
