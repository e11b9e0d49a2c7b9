// Finds the periods in which no fault can excuse a lock. Liveness and cleanup are judged only then.
//
// A client is *disturbed* by a fault on its process, on its links, or on any lock server or
// Sentinel, for as long as the fault or the messages that it delays or loses last. In addition:
// - A command that takes more than 250 ms or half a request timeout to arrive and run disturbs its
//   client, whatever the cause.
// - A step of a clock disturbs for the length of the step, and so does a drift of more than 2 %.
// - A failover disturbs until every master has as many replicas as at the start, because a lock may
//   WAIT for them. If server clocks have differed, it disturbs for good: a replica takes over its
//   master's expiry times, which may be far away by its own clock.
//
// A client is *calm* while it is not disturbed. It is *settled* if it has been calm since the
// start, or for one TTL plus 10 s, or plus 20 s with replicas. By then the keys of lost requests
// have expired, and libraries have ended their back-off, which lasts seconds whatever the TTL.
#pragma once

#include <cstdint>

#include "reports/check/overlap_index.h"
#include "reports/check/timeline.h"

namespace holdfast::check {

// How long a library may take to finish in the background what a call has started.
inline constexpr Nanos kBackgroundGrace = 250'000'000;

// Returns how long a lock may stay unheld while a client waits for it in calm. A key of a failed
// attempt may block the waiter for one TTL, and a waiter that expects a notification may sleep for
// another. Correct locks were measured at up to 1.5 TTLs, so the limit is 2.5.
Nanos longest_stall(const history::LockSetup& lock);

class Calm {
 public:
  // Takes O(n log n) time for n events. A history without a record of faults, such as a
  // production log, is never calm.
  explicit Calm(const history::History& history);

  // These include both ends of `time`. A disturbance that ends at its beginning does not count.
  bool is_calm(ActorId client, Interval time) const {
    return disturbed_until(client, time.end) <= time.begin;
  }
  bool is_settled(ActorId client, const history::LockSetup& lock, Interval time) const {
    return disturbed_until(client, time.end) <= time.begin - settling_time(lock);
  }
  bool is_everyone_settled(const history::LockSetup& lock, Interval time) const {
    return index_.latest_end(kEveryone, time.end + 1) <= time.begin - settling_time(lock);
  }

  // Returns when all clients have recovered from the disturbances that began by `at`, or INT64_MIN
  // if there were none. After a fault on a link or a server, they get 5 s to reconnect, or 15 s if
  // there are replicas.
  Nanos recovered_at(Nanos at) const { return index_.latest_end(kRecovery, at + 1); }

 private:
  class Builder;
  // The keys of the index are the processes and these.
  static constexpr std::uint32_t kServers = 0, kEveryone = 0x10000, kRecovery = 0x10001;

  Nanos settling_time(const history::LockSetup& lock) const;
  Nanos disturbed_until(ActorId client, Nanos at) const;

  const history::Setup& setup_;
  bool has_replicas_ = false;
  OverlapIndex index_;
};

}  // namespace holdfast::check
