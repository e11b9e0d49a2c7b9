#include "reports/check/contract/leases.h"

#include <ranges>

#include <holdfast/detail/assert.h>

#include "reports/check/thresholds.h"

namespace holdfast::contract {
namespace {

// Returns the last call by `at` that gave the holder a lease.
const Call& last_grant(const Turn& holder, Nanos at) {
  for (const Call& extend : holder.extends | std::views::reverse) {
    if (extend.ok && extend.end <= at) return extend;
  }
  return holder.acquire;
}

// Returns true if every master can have granted the lock. A fault or the key of another turn can
// leave a holder with a bare majority, which does not survive the loss of one master.
bool was_offered_all_masters(const Run& run, const Turn& holder) {
  const Lock& lock = run.locks[holder.lock];
  const Interval time{holder.acquire.begin - check::longest_stall(lock.ttl, lock.retry),
                      holder.acquire.end + run.transit};
  const auto competes = [&](const Turn& other) {
    const Call& last = other.acquire.ok ? other.release : other.acquire;
    return other.id != holder.id && run.locks[other.lock].group == run.locks[holder.lock].group &&
           other.acquire.begin <= time.end && run.end_of(other, last) >= time.begin;
  };
  return Conditions(run).hold(kCalm, {-kNever, time.end}) &&
         std::ranges::none_of(run.turns, competes);
}

// Returns true if the library's held() has told the holder of its loss without asking a server. A
// holder that had asked earlier might then have been told in time.
bool knows_of_loss(const Run& run, const Turn& holder) {
  return std::ranges::any_of(holder.checks, [&](const Call& check) {
    const auto is_its_request = [&](const history::Exchange& one) {
      return one.process == holder.process && check.begin <= one.begin && one.begin <= check.end;
    };
    return check.begin <= holder.told && holder.told <= check.end &&
           std::ranges::none_of(*run.exchanges, is_its_request);
  });
}

// Returns the time before which each exchange of the holder's process is part of a renewal that
// succeeded. Later ones may be the first steps of the renewal that the `fault` then broke, such as
// the GET before a PEXPIRE. They may also come from held(), or from another turn of the process.
Nanos only_renews_until(const Run& run, const Turn& holder, Nanos fault) {
  Nanos until = fault - check::lease_margin(holder.ttl);
  for (const Call& check : holder.checks) until = std::min(until, check.begin);
  for (const Turn& other : run.turns) {
    if (other.id == holder.id || other.process != holder.process) continue;
    const Call& last = other.acquire.ok ? other.release : other.acquire;
    if (run.end_of(other, last) > holder.acquire.end) until = std::min(until, other.acquire.begin);
  }
  return until;
}

// Returns true if a short fault during `hold` has ended the holder's watchdog, and the holder was
// not told. The evidence is that the process then sends nothing for longer than any client backs
// off. That silence must begin within the lease, because a watchdog may stop once it has found its
// key gone.
bool has_watchdog_ended(const Run& run, const Turn& holder, Interval hold) {
  const Conditions own = Conditions(run).of(holder);
  const std::optional<Nanos> fault = own.first_lapse(kUndisturbed, hold);
  if (!run.exchanges || run.exchanges->empty() || !fault || knows_of_loss(run, holder)) {
    return false;
  }
  const Nanos longest_silence = holder.ttl + check::kLongestRecovery;

  // A live run's list may be cut short.
  const Nanos until = std::min({holder.left, holder.told, run.exchanges->back().begin});
  const Nanos renews_until = only_renews_until(run, holder, *fault);
  Nanos renewed = hold.begin;  // The key lives for at least one TTL from then.
  Interval silence{hold.begin, until};
  for (const history::Exchange& exchange : *run.exchanges) {
    const bool is_traffic = exchange.process == holder.process && exchange.node != 0;
    if (!is_traffic || exchange.begin > until) continue;
    if (exchange.begin - silence.begin > longest_silence) {
      silence.end = exchange.begin;
      break;
    }
    if (exchange.end < renews_until) renewed = std::max(renewed, exchange.begin);
    silence.begin = std::max(silence.begin, exchange.end <= until ? exchange.end : exchange.begin);
  }

  return silence.begin < renewed + holder.ttl - check::lease_margin(holder.ttl) &&
         silence.length() - own.missed_time(silence) > longest_silence &&
         own.lapsed_time(kUnhindered, {hold.begin, silence.end}) < check::short_outage(holder.ttl);
}

// Returns what kept a watchdog from renewing during `time`, or Excuse::none if nothing did.
Excuse why_unrenewed(const Run& run, const Turn& holder, Interval time) {
  Conditions own = Conditions(run).of(holder);
  // Consider the faults since the acquire, not only since the last extend. If an earlier fault has
  // stopped the watchdog, the caller's own extend does not restart it.
  const Interval hold{std::min(time.begin, decided_at(run, holder, holder.acquire)), time.end};
  const bool may_hang = !own.hold(kNoHang, hold);
  if (is_hindered(run, holder, time)) {
    const Conditions quorum = own.at_quorum(run.locks[holder.lock], time.end);
    if (quorum.ignores_minority() && was_offered_all_masters(run, holder)) own = quorum;
  }
  // A fault that is still in progress counts with its whole length.
  const Interval whole{time.begin, std::max(time.end, own.restored_at(kUnhindered, time.end))};
  if (own.lapsed_time(kUnhindered, whole) >= check::short_outage(holder.ttl)) {
    return own.hold(kRuns, time) ? Excuse::outage : Excuse::pause;
  }

  const Excuse clock = own.clock_of_lease(time, check::lease_margin(holder.ttl));
  if (clock != Excuse::none) return clock;
  const bool may_have_failed = may_hang || !own.hold(kUndisturbed, hold);
  const bool is_only_late = may_have_failed && !has_watchdog_ended(run, holder, hold);
  return is_only_late ? Excuse::watchdog_gives_up : Excuse::none;
}

// Returns how much of `work` the running holder spent in requests that a fault held up.
Nanos time_held_up(const Turn& holder, const Conditions& own, Interval work) {
  std::vector<Interval> requests = holder.accesses;
  for (const Call& check : holder.checks) requests.push_back({check.begin, check.end});
  if (!holder.watchdog) {
    for (const Call& extend : holder.extends) requests.push_back({extend.begin, extend.end});
  }

  Nanos total = 0;
  for (const Interval request : requests) {
    const Interval part{std::max(request.begin, work.begin), std::min(request.end, work.end)};
    if (!part.empty() && !own.hold(kServed, part)) total += part.length() - own.missed_time(part);
  }
  return total;
}

// Returns why a critical section has outlasted the lease that `call` gave. A fault is to blame only
// if the work would otherwise have fitted into the TTL.
Excuse why_outlasted(const Run& run, const Turn& holder, const Call& call, Nanos at) {
  const Interval work{call.end, std::max(at, std::min(holder.left, run.end))};
  const Conditions own = Conditions(run).of(holder);
  const Nanos missed = own.missed_time(work);
  if (work.length() - missed - time_held_up(holder, own, work) >= holder.ttl) {
    return Excuse::long_work;
  }

  const Interval lease{decided_at(run, holder, call), work.end};
  if (!own.hold(kRuns, lease)) return Excuse::pause;
  if (missed > check::lease_margin(holder.ttl)) return Excuse::client_clock;
  return own.hold(kServed, lease) ? Excuse::long_work : Excuse::outage;
}

// Returns why the lease from the holder's last successful call does not cover the time `at`.
Excuse why_lease_is_over(const Run& run, const Turn& holder, Nanos at) {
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
  // A successful extend does not prove that a failover has kept all of the state, such as a count.
  const Interval hold{decided_at(run, holder, holder.acquire), at};
  if (data_loss(run, hold) == Excuse::failover) return Excuse::failover;
  if (run.needs_connection && is_hindered(run, holder, time)) return Excuse::outage;

  // Before `end`, only a wrong clock can take the lease away. After `end`, only a watchdog can keep
  // it. The stated deadline may come from a later renewal, so count on at most one TTL from `call`.
  Excuse excuse = Excuse::none;
  if (at < end) {
    const Nanos left = std::min(end, call.end + holder.ttl) - at;
    excuse = Conditions(run).of(holder).clock_of_lease(
        {time.begin, end}, std::max(left, check::kRounding),
        holder.deadline == kNever ? kNever : call.end);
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

// Returns true if no server can have granted the acquire, because none wrote a key for the process.
// A write before the call also counts while it lasts, since a process may pass its lease on.
bool was_never_granted(const Run& run, const Turn& turn) {
  const Nanos since = turn.acquire.begin - check::longest_lease(turn.ttl);
  return !run.writes.empty() && std::ranges::none_of(run.writes, [&](const auto& write) {
    return write.first == turn.process && since <= write.second && write.second <= turn.acquire.end;
  });
}

}  // namespace

Nanos decided_at(const Run& run, const Turn& turn, const Call& call) {
  auto delay =
      Conditions(run).of(turn).first_lapse(kUnhindered, {call.begin - run.reconnect, call.end});
  // A fault can delay the reply to a grant, but it is no excuse for making one up.
  if (delay && &call == &turn.acquire && was_never_granted(run, turn)) delay.reset();
  return std::max(call.begin, delay.value_or(call.end) - run.transit);
}

Excuse why_unprotected(const Run& run, const Turn& holder, Nanos at) {
  HOLDFAST_CHECK(holder.acquire.ok);

  // If the lock was lost, a nested acquire takes it anew, and the nested release frees it again,
  // even if it was renewed in between. The outer hold therefore never gets its lease back.
  for (const Interval& reentry : holder.reentries) {
    const Excuse excuse =
        reentry.end < at ? why_lease_is_over(run, holder, reentry.end) : Excuse::none;
    if (excuse != Excuse::none) return excuse;
  }
  return why_lease_is_over(run, holder, at);
}

}  // namespace holdfast::contract
