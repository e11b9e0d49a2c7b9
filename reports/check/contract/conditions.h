// Derives from the faults of a run when a process works under the conditions that a rule needs.
// This is the only part of the contract that reads a fault.
//
// A condition *lapses* while a fault that breaks it lasts. Intervals include both ends. Each
// function takes time in proportion to the number of faults.
#pragma once

#include <optional>

#include "reports/check/contract/run.h"
#include "reports/check/vocabulary.h"

namespace holdfast::contract {

// A set of conditions. conditions.cc has the table of the faults that break each one.
using Needs = unsigned;

// Conditions on the client's process.
inline constexpr Needs kRuns = 1U << 0;  // It is not paused.
inline constexpr Needs kLives = 1U << 1;
inline constexpr Needs kNoCancellation = 1U << 2;

// Conditions on the process's requests.
inline constexpr Needs kServed = 1U << 3;    // The servers execute them in time.
inline constexpr Needs kAnswered = 1U << 4;  // They get a reply in time, if only an error.
inline constexpr Needs kNoHang = 1U << 5;    // They get a reply in time, or fail at once.
// The process has no broken connection. A pool can keep one for any length of time, so only
// Fault::victims can restore this condition. Its lapse excuses a failed call, but never a stall.
inline constexpr Needs kOpenConnections = 1U << 6;

// Conditions on the servers' data, and on the clocks.
inline constexpr Needs kIntactKeys = 1U << 7;
inline constexpr Needs kNoRollback = 1U << 8;  // No deleted or expired key comes back.
inline constexpr Needs kNoClockStep = 1U << 9;

inline constexpr Needs kUnhindered = kRuns | kServed;
inline constexpr Needs kUndisturbed = kUnhindered | kOpenConnections;
// Every fault except a clock drift breaks one of these conditions. A drift is judged by the size of
// the error that it causes.
inline constexpr Needs kCalm = kUnhindered | kLives | kNoCancellation | kIntactKeys | kNoClockStep;

class Conditions {
 public:
  // Describes the conditions that all processes have. `run` must outlive this.
  explicit Conditions(const Run& run) : run_(&run) {}

  // Returns the conditions of the turn's process alone.
  Conditions of(const Turn& turn) const;
  // Returns the conditions at a quorum of the lock's masters. If a majority of them has had no
  // fault by the time `at`, these ignore the faults of the others.
  Conditions at_quorum(const Lock& lock, Nanos at) const;
  bool ignores_minority() const { return ignores_servers_; }
  Conditions without_pauses_below(Nanos length) const;

  // Returns true if none of `needs` lapses during `time`.
  bool hold(Needs needs, Interval time) const { return !first_lapse(needs, time); }
  // Returns when the first lapse of `needs` during `time` began, which may be before `time`.
  std::optional<Nanos> first_lapse(Needs needs, Interval time) const;
  // Returns true if a call at the time `at` may fail without a request, because of earlier failed
  // requests. The process may be reconnecting, or a circuit breaker may have opened since `worked`.
  bool may_fail_fast(Nanos at, Nanos worked) const;
  // Returns for how much of `time` any of `needs` lapses.
  Nanos lapsed_time(Needs needs, Interval time) const;
  // Returns when all lapses that begin by the time `at` have ended, or -kNever if there is none.
  Nanos restored_at(Needs needs, Nanos at) const;

  // Returns when all processes have recovered from the faults that begin by the time `at`, or
  // -kNever. If `releaser` is set, ignores the broken connections and lost replies that its process
  // had before its acquire returned.
  Nanos healed_at(Nanos at, const Turn* releaser) const;
  // Returns the first part of `time` that has this length, and in which all faults have healed.
  std::optional<Interval> find_calm(Interval time, Nanos length) const;

  // Returns how much of `time` the process has missed, in pauses or because its clock is slow.
  Nanos missed_time(Interval time) const;
  // Returns which clock can have shortened the process's lease by more than `margin` during `time`,
  // or Excuse::none.
  // A deadline that the lock stated at `stated_at` assumes that the holder's clock keeps its rate,
  // so a drift at that moment counts for all of the remaining `time`.
  Excuse clock_of_lease(Interval time, Nanos margin, Nanos stated_at = kNever) const;

 private:
  bool breaks(const Fault& fault, Needs needs) const;
  Nanos healed_at(const Fault& fault) const;
  Nanos reconnected_at(const Fault& fault) const;

  const Run* run_;
  ActorId process_ = 0;  // 0 means all of them.
  bool ignores_servers_ = false;
  Nanos shortest_pause_ = 0;
};

// Returns true if the fault can delay the turn's requests, or make them fail.
bool hinders(const Fault& fault, const Turn& turn);
// Returns true if a fault can delay the turn's requests, or make them fail, during part of `time`.
bool is_hindered(const Run& run, const Turn& turn, Interval time);

// Returns Excuse::failover if there was a failover during `time`, or else the excuse for the last
// restart or eviction, or else Excuse::none.
Excuse data_loss(const Run& run, Interval time);

// Returns whose clock is to blame if the errors of all clocks up to `at` exceed `tolerance`, or
// Excuse::none. Steps of a client's wall clock are blamed only if the other errors stay within
// `tolerance`, because a lock can avoid them by using a monotonic clock.
Excuse wrong_clock(const Run& run, Nanos at, Nanos tolerance);
// Returns Excuse::client_clock if the holder's clock drifted during `time` at a rate that moves a
// deadline by more than rounding does, or Excuse::none. Even a brief drift has that effect, because
// a stated deadline assumes that the clock keeps its rate.
Excuse moved_deadline(const Run& run, const Turn& holder, Interval time);
// Returns true if the jumps of a caller's wall clock add up to more than a scheduling delay by
// `at`.
// If `harmed` is not null, only the callers of its lock count.
bool has_wall_clock_jumped(const Run& run, const Turn* harmed, Nanos at);

}  // namespace holdfast::contract
