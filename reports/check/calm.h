// Finds the periods in which no fault can excuse a lock. Liveness and cleanup are judged only then.
// thresholds.h has the numbers.
//
// A client is *disturbed* by a fault on its process, on its links, or on any lock server or
// Sentinel, for as long as the fault or the messages that it delays or loses last. In addition:
// - A command that is overdue disturbs its client, whatever the cause.
// - A step of a clock disturbs for the length of the step.
// - A failover disturbs until every master has as many replicas as at the start, because a lock may
//   WAIT for them. If server clocks have differed, it disturbs for good: a replica takes over its
//   master's expiry times, which may be far away by its own clock.
// - A negligible fault disturbs nobody. See is_negligible().
//
// A client is *calm* while it is not disturbed. It is *settled* if it has been calm since the
// start, or for the settling time.
//
// A rule with evidence of its own accepts fewer excuses. It asks only about the client's process,
// and about its *path* to one node: the link and the node itself.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "reports/check/overlap_index.h"
#include "reports/check/thresholds.h"
#include "reports/check/timeline.h"

namespace holdfast::check {

class Calm {
 public:
  // Takes O(n log n) time for n events. A history without a record of faults, such as a
  // production log, is never calm. `history` must outlive this object.
  explicit Calm(const history::History& history);

  // Returns true if the event belongs to a fault that is too small to excuse anything: pauses or
  // clock steps that add up to no more than negligible_delay(), an added delay of that size, a
  // harmless drift, or an eviction that removed nothing.
  bool is_negligible(const Event& event) const;

  // Returns true if the event came before any call, as the offset of a clock that was always wrong.
  bool is_initial(const Event& event) const { return event.at == 0 && event.seq < first_call_; }

  // These include both ends of `time`. A disturbance that ends at its beginning does not count.
  bool is_calm(ActorId client, Interval time) const {
    return disturbed_until(client, time.end) <= time.begin;
  }
  bool is_settled(ActorId client, const history::LockSetup& lock, Interval time) const {
    return disturbed_until(client, time.end) <= time.begin - settling_time(lock);
  }
  bool is_everyone_settled(const history::LockSetup& lock, Interval time) const {
    return latest_end(kEveryone, time.end) <= time.begin - settling_time(lock);
  }
  // Like is_settled(), but a loss of keys before `time` does not count. It breaks no connection.
  bool has_settled_connections(ActorId client, const history::LockSetup& lock, Interval time) const;

  // These return the latest end of the disturbances that began by `at`, or INT64_MIN.
  Nanos disturbed_until(ActorId client, Nanos at) const;
  Nanos process_disturbed_until(ActorId client, Nanos at) const {
    return path_disturbed_until(client, 0, at);
  }
  Nanos path_disturbed_until(ActorId client, NodeId node, Nanos at) const;
  // Includes the time that all clients get to reconnect after a fault on a link or a server.
  Nanos recovered_at(Nanos at) const { return latest_end(kRecovery, at); }

  Nanos reconnect_time() const { return check::reconnect_time(has_replicas_); }
  Nanos settling_time(const history::LockSetup& lock) const {
    return check::settling_time(lock, has_replicas_);
  }

 private:
  class Builder;
  using Target = std::pair<ActorId, NodeId>;

  // The keys of `index_` are the processes and these.
  static constexpr std::uint32_t kServers = 0, kEveryone = 0x10000, kRecovery = 0x10001,
                                 kKeyLosses = 0x10002;

  Nanos latest_end(std::uint32_t key, Nanos at) const { return index_.latest_end(key, at + 1); }
  void measure_faults(const history::History& history);

  const history::Setup& setup_;
  const Nanos negligible_;
  bool has_replicas_ = false;
  std::uint32_t first_call_ = UINT32_MAX;     // Its Event::seq.
  std::map<Target, Nanos> paused_, stepped_;  // The total for each client and node.
  std::set<Target> drifting_;                 // The clocks whose drift is not harmless.
  std::set<std::int64_t> verified_;           // The faults that took effect.
  OverlapIndex index_;
  OverlapIndex paths_;  // The key is the process, or 0 for all, and the node, or 0 for the process.
};

}  // namespace holdfast::check
