#include "reports/check/contract/leases.h"

#include <cmath>
#include <ranges>

#include <holdfast/detail/assert.h>

#include "reports/check/thresholds.h"

namespace holdfast::contract {
namespace {

using Type = Fault::Type;

// The errors of clocks in nanoseconds. A later correction cancels none, because keys may have been
// written in between.
struct ClockErrors {
  double servers = 0, client_drift = 0, client_steps = 0;

  void add(const Fault& fault, Interval time) {
    if (!fault.is(Type::step, Type::drift) || !fault.touches(time)) return;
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

// Returns the clock that can have taken more than `margin` from a lease during `time`. Unless the
// lock compares clocks, only a server that is ahead or a holder that is behind can.
Excuse clock_of_lease(const Run& run, const Turn& holder, Interval time, Nanos margin) {
  if (run.compares_clocks) return wrong_clock(run, time.end, margin);
  ClockErrors errors;
  for (const Fault& fault : run.faults) {
    if (fault.hits(holder) && (fault.node != 0) == (fault.size > 0)) errors.add(fault, time);
  }
  return errors.above(margin);
}

// Returns the last call by `at` that gave the holder a lease.
const Call& last_grant(const Turn& holder, Nanos at) {
  for (const Call& extend : holder.extends | std::views::reverse) {
    if (extend.ok && extend.end <= at) return extend;
  }
  return holder.acquire;
}

bool has_fault(const Run& run, const Turn& turn, Type type, Interval time) {
  return std::ranges::any_of(run.faults, [&](const Fault& fault) {
    return fault.is(type) && fault.hits(turn) && fault.touches(time);
  });
}

// Returns what kept a watchdog from renewing during `time`, or Excuse::none if nothing did.
Excuse why_unrenewed(const Run& run, const Turn& holder, Interval time) {
  Nanos hindered = 0, covered_until = time.begin;
  for (const Fault& fault : run.faults) {
    if (!hinders(fault, holder)) continue;
    hindered += fault.length_in({covered_until, time.end});
    covered_until = std::max(covered_until, fault.end);
  }
  if (hindered >= check::short_outage(holder.ttl)) {
    return has_fault(run, holder, Type::pause, time) ? Excuse::pause : Excuse::outage;
  }

  const Excuse clock = clock_of_lease(run, holder, time, check::lease_margin(holder.ttl));
  if (clock != Excuse::none) return clock;

  // A pool can keep a broken connection for any length of time.
  const bool may_have_failed =
      is_hindered(run, holder, time) || has_fault(run, holder, Type::cut, {-kNever, time.end});
  return may_have_failed ? Excuse::watchdog_gives_up : Excuse::none;
}

// Returns why a critical section has outlasted the lease that `call` gave. A fault is to blame only
// if the work would otherwise have fitted into the TTL.
Excuse why_outlasted(const Run& run, const Turn& holder, const Call& call, Nanos at) {
  const Interval work{call.end, std::max(at, std::min(holder.left, run.end))};
  const Nanos missed = missed_time(run, holder, work);
  if (work.length() - missed >= holder.ttl) return Excuse::long_work;

  const Interval lease{decided_at(run, holder, call), work.end};
  if (has_fault(run, holder, Type::pause, lease)) return Excuse::pause;
  if (missed > check::lease_margin(holder.ttl)) return Excuse::client_clock;
  return is_hindered(run, holder, lease) ? Excuse::outage : Excuse::long_work;
}

}  // namespace

Nanos decided_at(const Run& run, const Turn& turn, const Call& call) {
  const auto delay = std::ranges::find_if(run.faults, [&](const Fault& fault) {
    return hinders(fault, turn) && fault.touches({call.begin - run.reconnect, call.end});
  });
  return std::max(call.begin, (delay == run.faults.end() ? call.end : delay->begin) - run.transit);
}

Excuse why_unprotected(const Run& run, const Turn& holder, Nanos at) {
  HOLDFAST_CHECK(holder.acquire.ok);

  // Find the last lease, and when it ends if nothing goes wrong.
  const Call& call = last_grant(holder, at);
  const Interval time{decided_at(run, holder, call), at};
  const Nanos usable = holder.ttl - check::lease_margin(holder.ttl);
  const Nanos end = holder.deadline == kNever ? time.begin + usable
                                              : holder.deadline - check::kRounding - run.slack;

  // Lost keys do not matter once the TTL has run out.
  const bool has_run_out = !holder.watchdog && at >= std::max(end, call.end + usable);
  if (has_run_out) return why_outlasted(run, holder, call, at);
  if (const Excuse loss = data_loss(run, time); loss != Excuse::none) return loss;
  if (run.needs_connection && is_hindered(run, holder, time)) return Excuse::outage;

  // Before that end, only a wrong clock can take the lease. After it, only a watchdog can keep it.
  // A deadline may come from a later renewal, so more than a TTL is never certain to be left.
  Excuse excuse = Excuse::none;
  if (at < end) {
    const Nanos left = std::min(end, call.end + holder.ttl) - at;
    excuse = clock_of_lease(run, holder, {time.begin, end}, std::max(left, check::kRounding));
  } else if (holder.watchdog && !holder.was_cancelled) {
    excuse = why_unrenewed(run, holder, time);
  } else {
    return why_outlasted(run, holder, call, at);
  }

  // A holder that has been told of a loss has no lease. A library may also give up the lock within
  // an extend that is about to fail.
  const auto is_failing = [at](const Call& one) {
    return !one.ok && one.begin <= at && at < one.end;
  };
  const bool has_ended =
      at >= holder.told || (!holder.watchdog && std::ranges::any_of(holder.extends, is_failing));
  if (!has_ended || is_design_limit(excuse)) return excuse;
  return is_hindered(run, holder, time) ? Excuse::outage : Excuse::long_work;
}

bool hinders(const Fault& fault, const Turn& turn) {
  return fault.hits(turn) &&
         !fault.is(Type::crash, Type::cancel, Type::eviction, Type::step, Type::drift);
}

bool is_hindered(const Run& run, const Turn& turn, Interval time) {
  return std::ranges::any_of(
      run.faults, [&](const Fault& fault) { return hinders(fault, turn) && fault.touches(time); });
}

Nanos missed_time(const Run& run, const Turn& turn, Interval time) {
  ClockErrors slow;
  Nanos paused = 0;
  for (const Fault& fault : run.faults) {
    if (fault.process != turn.process) continue;
    if (fault.is(Type::pause)) paused = std::min(paused + fault.length_in(time), kNever);
    if (fault.size < 0) slow.add(fault, time);
  }
  return paused + static_cast<Nanos>(std::min(slow.client_drift, static_cast<double>(kNever)));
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
  for (const Fault& fault : run.faults) errors.add(fault, {0, at});
  return errors.above(tolerance);
}

}  // namespace holdfast::contract
