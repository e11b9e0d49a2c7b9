#include "reports/check/contract/conditions.h"

#include <cmath>
#include <map>
#include <set>

#include <holdfast/detail/assert.h>

#include "reports/check/thresholds.h"

namespace holdfast::contract {
namespace {

using Type = Fault::Type;

// Returns the conditions that the fault breaks.
Needs broken_by(const Fault& fault) {
  constexpr Needs kConnected = kServed | kAnswered | kOpenConnections;
  switch (fault.type) {
    case Type::pause:
      return kRuns;
    case Type::crash:
      return kLives;
    case Type::cancel:
      return kNoCancellation;
    case Type::silence:
    case Type::replication:
      return kServed | kAnswered | kNoHang;
    case Type::cut:  // A dead server refuses connections, but a link may also lose a reply.
      return fault.process == 0 ? kConnected : kConnected | kNoHang;
    case Type::errors:
      return kServed;
    case Type::eviction:
      return kIntactKeys;
    case Type::restart:
    case Type::failover:
      return kConnected | kIntactKeys | kNoRollback;
    case Type::step:
      return fault.node == 0 ? kNoClockStep : kNoClockStep | kNoRollback;
    case Type::drift:
      return 0;
  }
  HOLDFAST_UNREACHABLE();
}

// Returns true if the fault's process had called a lock by the time `at`. If `harmed` is set, it
// must have called that turn's lock. An application has no turns.
bool is_involved(const Run& run, const Fault& fault, Nanos at, const Turn* harmed = nullptr) {
  return run.turns.empty() || std::ranges::any_of(run.turns, [&](const Turn& turn) {
           return turn.process == fault.process && turn.acquire.begin <= at &&
                  (harmed == nullptr ||
                   run.locks[turn.lock].group == run.locks[harmed->lock].group);
         });
}

// The accumulated errors of the clocks, in nanoseconds. A later correction of a clock does not
// cancel its error, because keys may have been written in between.
struct ClockErrors {
  double servers = 0, client_drift = 0, client_steps = 0;

  void add(const Fault& fault, Interval time) {
    if (!fault.is(Type::step, Type::drift) || !fault.moves_expiry || !fault.touches(time)) return;
    double error = std::abs(static_cast<double>(fault.size));
    if (fault.is(Type::drift)) error *= static_cast<double>(fault.length_in(time)) / 1e6;
    double& of_client = fault.is(Type::drift) ? client_drift : client_steps;
    (fault.node != 0 ? servers : of_client) += error;
  }

  Excuse above(Nanos tolerance) const {
    const double rest = static_cast<double>(tolerance) - servers - client_drift;
    if (rest < 0) return servers >= client_drift ? Excuse::server_clock : Excuse::client_clock;
    return client_steps > rest ? Excuse::wall_clock : Excuse::none;
  }
};

}  // namespace

Conditions Conditions::of(const Turn& turn) const {
  Conditions own = *this;
  own.process_ = turn.process;
  return own;
}

Conditions Conditions::at_quorum(const Lock& lock, Nanos at) const {
  if (lock.masters < 3) return *this;
  std::set<history::NodeId> faulty;
  for (const Fault& fault : run_->faults) {
    if (fault.node != 0 && fault.begin <= at && broken_by(fault) != 0) faulty.insert(fault.node);
  }
  Conditions quorum = *this;
  quorum.ignores_servers_ = 2 * faulty.size() < lock.masters;
  return quorum;
}

Conditions Conditions::without_pauses_below(Nanos length) const {
  Conditions tolerant = *this;
  tolerant.shortest_pause_ = length;
  return tolerant;
}

bool Conditions::breaks(const Fault& fault, Needs needs) const {
  if (process_ != 0 && fault.process != 0 && fault.process != process_) return false;
  if (process_ != 0 && fault.spares(process_)) needs &= kIntactKeys | kNoRollback;
  if (ignores_servers_ && fault.node != 0) return false;
  if (fault.is(Type::pause) && fault.end - fault.begin < shortest_pause_) return false;
  return (broken_by(fault) & needs) != 0;
}

// Returns from when the process has no connection left that the fault has broken.
Nanos Conditions::reconnected_at(const Fault& fault) const {
  if (!fault.victims) return kNever;
  Nanos latest = -kNever;
  for (const Fault::Victim& victim : *fault.victims) {
    if (process_ == 0 || victim.process == process_) latest = std::max(latest, victim.reconnected);
  }
  return latest;
}

std::optional<Nanos> Conditions::first_lapse(Needs needs, Interval time) const {
  for (const Fault& fault : run_->faults) {
    if (fault.begin > time.end) break;
    const Needs lasting = reconnected_at(fault) >= time.begin ? kOpenConnections : 0;
    if (breaks(fault, fault.end >= time.begin ? needs : needs & lasting)) return fault.begin;
  }
  return std::nullopt;
}

bool Conditions::may_fail_fast(Nanos at, Nanos worked) const {
  return std::ranges::any_of(run_->faults, [&](const Fault& fault) {
    const Nanos until = fault.victims ? reconnected_at(fault) : fault.end + run_->reconnect;
    const bool has_failed_since = fault.begin > worked && until > fault.end;
    const bool may_back_off = has_failed_since && at - fault.end <= check::kLongestRecovery;
    return fault.begin <= at && (at <= until || may_back_off) && breaks(fault, kServed);
  });
}

Nanos Conditions::lapsed_time(Needs needs, Interval time) const {
  Nanos lapsed = 0;
  for (const Fault& fault : run_->faults) {
    if (!breaks(fault, needs)) continue;
    lapsed += fault.length_in(time);
    time.begin = std::max(time.begin, fault.end);
  }
  return lapsed;
}

Nanos Conditions::restored_at(Needs needs, Nanos at) const {
  Nanos restored = -kNever;
  for (const Fault& fault : run_->faults) {
    if (fault.begin <= at && breaks(fault, needs)) restored = std::max(restored, fault.end);
  }
  return restored;
}

// Returns when clients must have recovered from the fault, including the time to reconnect. If only
// a minority of the masters has faults, that time counts from the fault's beginning, because a lock
// must work without those masters.
Nanos Conditions::healed_at(const Fault& fault) const {
  if (broken_by(fault) == 0) return -kNever;
  if (fault.node == 0) return fault.end;
  return (ignores_servers_ ? fault.begin : fault.end) + run_->reconnect;
}

Nanos Conditions::healed_at(Nanos at, const Turn* releaser) const {
  Nanos healed = -kNever;
  for (const Fault& fault : run_->faults) {
    const bool is_omitted = releaser != nullptr && fault.is(Type::cut) &&
                            fault.process == releaser->process && fault.end < releaser->acquire.end;
    if (fault.begin <= at && !is_omitted) healed = std::max(healed, healed_at(fault));
  }
  return healed;
}

std::optional<Interval> Conditions::find_calm(Interval time, Nanos length) const {
  for (const Fault& fault : run_->faults) {
    if (time.length() <= length || fault.begin > time.begin + length) break;
    time.begin = std::max(time.begin, healed_at(fault));
  }
  if (time.length() <= length) return std::nullopt;
  return Interval{time.begin, time.begin + length};
}

Nanos Conditions::missed_time(Interval time) const {
  ClockErrors slow;
  for (const Fault& fault : run_->faults) {
    if (fault.process == process_ && fault.size < 0) slow.add(fault, time);
  }
  return lapsed_time(kRuns, time) +
         static_cast<Nanos>(std::min(slow.client_drift, static_cast<double>(kNever)));
}

// If the lock does not compare timestamps, only two errors can shorten a lease: a server's clock
// that is ahead, and the holder's clock that is behind.
Excuse Conditions::clock_of_lease(Interval time, Nanos margin, Nanos stated_at) const {
  if (run_->compares_clocks) return wrong_clock(*run_, time.end, margin);
  ClockErrors errors;
  for (Fault fault : run_->faults) {
    const bool is_assumed_to_last = fault.is(Type::drift) && fault.node == 0 &&
                                    stated_at != kNever && fault.touches({stated_at, stated_at});
    if (is_assumed_to_last) fault.end = std::max(fault.end, time.end);
    const bool shortens =
        fault.node != 0 ? fault.size > 0 : fault.process == process_ && fault.size < 0;
    if (shortens) errors.add(fault, time);
  }
  return errors.above(margin);
}

bool hinders(const Fault& fault, const Turn& turn) {
  return fault.hits(turn) && (broken_by(fault) & kUnhindered) != 0;
}

bool is_hindered(const Run& run, const Turn& turn, Interval time) {
  return !Conditions(run).of(turn).hold(kUnhindered, time);
}

Excuse data_loss(const Run& run, Interval time) {
  Excuse last = Excuse::none;
  for (const Fault& fault : run.faults) {
    if (!fault.touches(time)) continue;
    if (fault.is(Type::failover)) return Excuse::failover;  // It may include a restart.
    if (fault.is(Type::restart)) last = Excuse::restart;
    if (fault.is(Type::eviction)) last = Excuse::eviction;
  }
  return last;
}

Excuse wrong_clock(const Run& run, Nanos at, Nanos tolerance) {
  ClockErrors errors;
  for (const Fault& fault : run.faults) {
    if (fault.size != 0 && (fault.node != 0 || is_involved(run, fault, at))) {
      errors.add(fault, {0, at});
    }
  }
  return errors.above(tolerance);
}

Excuse moved_deadline(const Run& run, const Turn& holder, Interval time) {
  const auto moves_deadline = [&](const Fault& fault) {
    const double share = std::abs(static_cast<double>(fault.size)) / 1e6;
    return fault.is(Type::drift) && fault.node == 0 && fault.hits(holder) && fault.touches(time) &&
           share * static_cast<double>(holder.ttl) > check::kRounding;
  };
  const bool has_moved =
      holder.deadline != kNever && std::ranges::any_of(run.faults, moves_deadline);
  return has_moved ? Excuse::client_clock : Excuse::none;
}

bool has_wall_clock_jumped(const Run& run, const Turn* harmed, Nanos at) {
  std::map<ActorId, double> totals;
  for (const Fault& fault : run.faults) {
    if (!fault.is(Type::step) || fault.node != 0 || fault.begin > at) continue;
    totals[fault.process] += std::abs(static_cast<double>(fault.size));
    if (totals[fault.process] > check::kSchedulingDelay && is_involved(run, fault, at, harmed)) {
      return true;
    }
  }
  return false;
}

}  // namespace holdfast::contract
