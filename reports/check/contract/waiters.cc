// The rules about waiting.
//
// A lock is *unheld* while one of its permits has no holder. It is *free* if, in addition, no fault
// and no failed release can have left a key or a place in a queue behind. Locks that are acquired
// together count as one.
#include <map>
#include <optional>
#include <set>

#include "reports/check/contract/contract.h"
#include "reports/check/contract/leases.h"
#include "reports/check/index/overlap_index.h"
#include "reports/check/thresholds.h"

namespace holdfast::contract {
namespace {

using check::kBackgroundGrace;

// Returns how long a lock may stay unheld while a caller waits for it.
Nanos stall_of(const Run& run, const Lock& lock) {
  return check::longest_stall(lock.ttl, lock.retry) + lock.min_hold + lock.restart_delay +
         run.slack;
}

// Extends `time` back to the faults from which a client may still be recovering. It is known to
// have recovered from those that ended before `recovered`.
Interval with_recovery(Interval time, Nanos recovered = -kNever) {
  return {std::clamp(recovered, time.begin - check::kLongestRecovery, time.begin), time.end};
}

// Returns true if no fault can have kept the turn's process from cleaning up during `time`.
bool can_clean_up(const Run& run, const Turn& turn, Interval time) {
  const Interval around{time.begin - run.reconnect, time.end + kBackgroundGrace};
  return Conditions(run).of(turn).hold(kCalm | kOpenConnections, around);
}

// Returns until when a hold that ended at `end` without a successful release may keep others out.
// Without a fault, all that can remain of an exclusive hold is the key of its last grant.
Nanos leftovers_until(const Run& run, const Turn& holder, Nanos end) {
  const Lock& lock = run.locks[holder.lock];
  const bool is_plain = lock.permits == 1 && !holder.reads && !holder.watchdog &&
                        holder.reentries.empty() && holder.release.end == end;
  if (!is_plain || !can_clean_up(run, holder, {holder.acquire.begin, end})) {
    return end + stall_of(run, lock);
  }
  const Nanos granted = holder.extends.empty() ? holder.acquire.end : holder.extends.back().end;
  return std::max(granted + check::longest_lease(holder.ttl), end + kBackgroundGrace) +
         lock.min_hold + run.slack;
}

// A period in which a group of locks is unheld, and no hold begins or ends.
struct Vacancy {
  std::uint32_t group = 0;
  Interval time;
  const Turn* last = nullptr;  // The hold whose end began the vacancy, if any.
  Nanos abandoned = -kNever;   // When a hold last ended without a successful release.
  Nanos cleared = -kNever;     // When the keys of all such holds must be gone.
};

// Returns the vacancies by group and time.
std::vector<Vacancy> find_vacancies(const Run& run, const std::vector<Hold>& holds) {
  // Each change has the group, the time, whether a hold ends or begins, and the turn. Entries
  // without a turn mark the start and the end of the run for each group.
  std::vector<std::tuple<std::uint32_t, Nanos, bool, const Turn*>> changes;
  changes.reserve(2 * (holds.size() + run.locks.size()));
  for (const Lock& lock : run.locks) {
    for (const Nanos at : {Nanos{-1}, run.end + 1}) {
      changes.emplace_back(lock.group, at, true, nullptr);
    }
  }
  for (const auto& [turn, successor] : holds) {
    // A holder that has lost the lock keeps nobody out, unless an extend or a nested acquire
    // has taken it again.
    const auto follows_loss = [lost = successor](const Call& extend) {
      return extend.ok && extend.end > lost->acquire.end;
    };
    const bool is_replaced =
        successor != nullptr && std::ranges::none_of(turn->extends, follows_loss) &&
        (turn->reentries.empty() || turn->reentries.back().end < successor->acquire.end);
    const Nanos end = is_replaced
                          ? successor->acquire.end
                          : std::min(run.end_of(*turn, turn->release), turn->skipped_release);
    changes.emplace_back(run.locks[turn->lock].group, turn->acquire.end, false, turn);
    changes.emplace_back(run.locks[turn->lock].group, end, true, turn);
  }
  std::ranges::sort(changes);

  std::vector<Vacancy> all;
  std::int64_t holders = 0;
  Nanos abandoned = -kNever, cleared = -kNever;
  for (std::size_t i = 0; i + 1 < changes.size(); ++i) {
    const auto [group, at, ends, turn] = changes[i];
    if (turn == nullptr) {
      abandoned = cleared = -kNever;
    } else {
      holders += ends ? -1 : 1;
      const bool was_released = turn->release.ok && turn->release.end == at && turn->told > at;
      if (ends && !was_released) {
        abandoned = at;
        cleared = std::max(cleared, leftovers_until(run, *turn, at));
      }
    }

    const Interval time{at, std::get<Nanos>(changes[i + 1])};
    const bool is_unheld = turn == nullptr || holders < run.locks[turn->lock].permits;
    if (is_unheld && !time.empty()) {
      all.push_back({group, time, ends ? turn : nullptr, abandoned, cleared});
    }
  }
  return all;
}

// Judges one acquire call against one vacancy that it overlaps.
class Waiter {
 public:
  // The caller's process has recovered from the faults that ended before `recovered`.
  Waiter(const Run& run, const Turn& turn, const Vacancy& vacancy, Nanos recovered)
      : run_(run), turn_(turn), vacancy_(vacancy), recovered_(recovered) {}

  // Returns a breach if the caller, which began to try at `since`, waited for all of `stall_` while
  // the lock was unheld and all faults had healed.
  std::optional<Breach> find_stall(Nanos since, bool has_rivals) const {
    const Interval idle{std::max(since, vacancy_.time.begin), end_};
    const auto first = quorum_.find_calm(idle, stall_);
    if (!first) return std::nullopt;

    // After a fault of its own, a client may back off for minutes. One that polls does not.
    const Nanos restored = quorum_.of(turn_).restored_at(kUnhindered, first->end);
    const Nanos recovered = restored < recovered_ ? restored : restored + check::kLongestRecovery;
    const auto lasting =
        quorum_.find_calm({std::max(idle.begin, recovered - stall_), idle.end}, stall_);

    // The lock cannot resolve split votes if an attempt may take longer than the retry delay.
    const bool polls = keeps_polling({first->end - lock_.ttl, first->end});
    Excuse excuse = lasting || polls ? Excuse::none : Excuse::slow_recovery;
    const bool retries_fast = lock_.retry < check::longest_attempt(lock_.request_timeout);
    if (lock_.masters > 1 && has_rivals && retries_fast) excuse = Excuse::split_vote;
    if (lacks_a_server(*first)) excuse = Excuse::no_timeout;
    return breach(Check::progress, polls ? *first : lasting.value_or(*first), excuse);
  }

  // Returns a design limit if the call waited in vain for all of `stall_` while the lock was
  // unheld, but a wrong clock or an outage explains that. An outage is a fault on a server or its
  // link, and must last for most of the wait.
  std::optional<Breach> find_excused_stall() const {
    const Interval idle{std::max(turn_.acquire.begin, vacancy_.time.begin), end_};
    const bool was_stopped = turn_.was_cancelled || turn_.crashed < turn_.acquire.end;
    if (turn_.acquire.ok || was_stopped || idle.length() <= stall_) return std::nullopt;

    const bool has_server_fault = std::ranges::any_of(run_.faults, [&](const Fault& fault) {
      return fault.node != 0 && hinders(fault, turn_) && fault.touches(idle);
    });
    const bool had_outage =
        has_server_fault && 2 * quorum_.of(turn_).lapsed_time(kServed, idle) > idle.length();
    const Breach found =
        breach(Check::progress, idle, had_outage ? Excuse::unreachable : Excuse::none);
    return is_design_limit(found.excuse) ? std::optional(found) : std::nullopt;
  }

  // Returns a breach if an acquire of a free lock failed or was slow, although no other waiter can
  // have been in its way. The call may take as long as `usual`, plus the time for a handover.
  std::optional<Breach> find_refusal(Nanos usual) const {
    const Call& call = turn_.acquire;
    const bool failed = has_failed(run_, turn_, call) && call.end <= end_;
    const Interval time{call.begin, std::min(end_, call.begin + usual + handover_)};
    const bool is_slow = time.end < end_;
    if (!(failed || is_slow) || call.begin < free_from(time.end)) return std::nullopt;
    if (!quorum_.of(turn_).hold(kUndisturbed, with_recovery(time, recovered_))) {
      return std::nullopt;
    }

    const bool has_waited = time.length() >= std::min(run_.transit, lock_.request_timeout);
    return breach(Check::progress, time,
                  has_waited && lacks_a_server(time) ? Excuse::no_timeout : Excuse::none);
  }

  // Returns a breach if a released lock stayed unused for too long while the caller waited. A pause
  // that is too short to make a request time out is no excuse, even though it can make the waiter
  // miss a wake-up message.
  std::optional<Breach> find_slow_handover(Nanos since) const {
    const Interval time{vacancy_.time.begin, vacancy_.time.begin + handover_};
    if (since > time.begin || time.end >= end_ || vacancy_.abandoned + stall_ > time.begin) {
      return {};
    }
    const Conditions all =
        Conditions(run_).without_pauses_below(std::min(lock_.request_timeout, kBackgroundGrace));
    const Interval before = with_recovery({time.begin - stall_, time.end});
    if (!all.hold(kCalm | kOpenConnections, before)) return std::nullopt;
    return breach(Check::slow_handover, time, Excuse::none);
  }

 private:
  Breach breach(Check check, Interval time, Excuse excuse) const {
    const Excuse clock = wrong_clock(run_, time.end, check::lease_margin(turn_.ttl));
    return {check, &turn_, time, std::max(excuse, clock), nullptr, &turn_.acquire};
  }

  // Returns true if every master answered the waiter without an error, in each third of `time`. The
  // key of a failed attempt is gone before the last TTL of a stall, so all those polls were refused
  // by a free lock. The requests of a holder in the same process would prove nothing.
  bool keeps_polling(Interval time) const {
    constexpr Nanos kParts = 3;
    const auto is_neighbour = [&](const Turn& other) {
      const bool only_waits_too = other.lock == turn_.lock && other.acquire.end >= time.end;
      return !only_waits_too && other.process == turn_.process && other.client != turn_.client &&
             other.acquire.begin < time.end &&
             run_.end_of(other, other.acquire.ok ? other.release : other.acquire) > time.begin;
    };
    std::set<std::pair<history::NodeId, Nanos>> answered;
    for (auto reply = std::ranges::lower_bound(run_.replies, time.begin, {}, &LockReply::sent);
         reply != run_.replies.end() && reply->sent < time.end; ++reply) {
      if (reply->process != turn_.process || reply->lock != turn_.lock) continue;
      if (reply->is_error) return false;
      answered.emplace(reply->node, (reply->sent - time.begin) * kParts / time.length());
    }
    return answered.size() >= kParts * lock_.masters &&
           std::ranges::none_of(run_.turns, is_neighbour);
  }

  // Returns true if a library that waits for all masters may be waiting for a timeout.
  bool lacks_a_server(Interval time) const {
    return quorum_.ignores_minority() &&
           !Conditions(run_).hold(kAnswered | kOpenConnections, with_recovery(time));
  }

  // Returns from when the lock is free, given the faults up to `at`. A release may finish in the
  // background. A successful release within the lease also removes the keys whose replies the
  // acquire lost, so those lost replies do not count as faults.
  Nanos free_from(Nanos at) const {
    const Turn* const last = vacancy_.last;
    Nanos from = vacancy_.time.begin;
    if (last != nullptr) {
      const bool had_lease = why_unprotected(run_, *last, last->left) == Excuse::none;
      from = had_lease ? from + lock_.min_hold + kBackgroundGrace + run_.slack
                       : leftovers_until(run_, *last, from);
    }
    from = std::max({from, vacancy_.cleared, lock_.restart_delay > 0 ? stall_ : 0});

    const bool was_sole_holder = last != nullptr && !last->reads && lock_.permits == 1;
    return std::max(from, quorum_.healed_at(at, was_sole_holder ? last : nullptr) + stall_);
  }

  const Run& run_;
  const Turn& turn_;
  const Vacancy& vacancy_;
  const Nanos recovered_;
  const Lock& lock_ = run_.locks[turn_.lock];
  const Nanos end_ = std::min(run_.end_of(turn_, turn_.acquire), vacancy_.time.end);
  const Conditions quorum_ = Conditions(run_).at_quorum(lock_, end_);
  const Nanos stall_ = stall_of(run_, lock_);
  const Nanos handover_ =
      check::slowest_handover(lock_.ttl, lock_.retry) + lock_.min_hold + run_.slack;
};

// Checks that a call returns within its bound, by its process's own time.
void check_bound(const Run& run, const Turn& turn, const Call& call, Nanos recovered,
                 std::vector<Breach>& found) {
  const Interval time{call.begin, run.end_of(turn, call)};
  Nanos due =
      call.begin + check::with_timer_drift(call.bound) + check::kSchedulingDelay + run.slack;
  if (call.bound <= 0 || time.end <= due) return;
  due += Conditions(run).of(turn).missed_time(time);
  if (time.end <= due) return;

  // A fault that slowed the call is an excuse: a library may count its attempts instead of the
  // time, and a request may have no timeout.
  const bool was_slowed = is_hindered(run, turn, with_recovery({call.begin, due}, recovered));
  found.push_back({Check::bounded_calls,
                   &turn,
                   {due, time.end},
                   was_slowed ? Excuse::no_timeout : Excuse::none,
                   nullptr,
                   &call});
}

// Checks that no call takes too long, and that the acquire uses its wait.
void check_durations(const Run& run, const Turn& turn, Nanos recovered,
                     std::vector<Breach>& found) {
  using history::Waiting;
  const auto check_call = [&](const Call& call) { check_bound(run, turn, call, recovered, found); };
  if (turn.waiting == Waiting::limited) check_call(turn.acquire);
  std::ranges::for_each(turn.extends, check_call);
  std::ranges::for_each(turn.checks, check_call);
  check_call(turn.release);

  // If a driver does not say how it waits, a short call counts as a single try. A try that took
  // half of the TTL would leave too little of it, so a longer call has been waiting.
  const Interval call{turn.acquire.begin, turn.acquire.end};
  const Nanos took = call.end - call.begin;
  const bool tries_once =
      turn.waiting == Waiting::once || (turn.waiting == Waiting::undeclared && took < turn.ttl / 2);
  if (turn.acquire.ok || turn.was_cancelled || tries_once) return;
  if (!check::left_wait_unused(turn.wait, took, run.locks[turn.lock].retry)) return;

  const Needs needs = kUndisturbed | kLives | kIntactKeys;
  if (!Conditions(run).of(turn).hold(needs, with_recovery(call, recovered))) return;
  found.push_back({Check::progress, &turn, call,
                   wrong_clock(run, call.end, check::lease_margin(turn.ttl)), nullptr,
                   &turn.acquire, Cause::gives_up_early});
}

// Returns true if another caller in the waiter's process had not released the lock that it had
// lost. A library may put a local mutex in front of Redis.
bool waits_for_own_process(const Run& run, const std::vector<const Turn*>& replaced,
                           const Breach& wait) {
  return std::ranges::any_of(replaced, [&](const Turn* holder) {
    return holder->process == wait.turn->process && holder->acquire.end <= wait.time.end &&
           std::min(run.end_of(*holder, holder->release), holder->skipped_release) >
               wait.time.begin;
  });
}

// Returns a number that only the turns of one call for several locks share.
std::uint64_t call_id(const Turn& turn) {
  return static_cast<std::uint64_t>(turn.acquire.begin) << 16 | turn.client;
}

// Indexes when each turn may be in the way of other waiters. A failed acquire may leave a key, or a
// place in a queue, but only if something kept it from cleaning up.
check::OverlapIndex index_waits(const Run& run) {
  check::OverlapIndex waits;
  for (const Turn& turn : run.turns) {
    const Lock& lock = run.locks[turn.lock];
    Nanos after = kBackgroundGrace;
    if (!turn.acquire.ok) {
      const Interval call{turn.acquire.begin, run.end_of(turn, turn.acquire)};
      const bool is_clean = !turn.has_timed_out && can_clean_up(run, turn, call);
      after += is_clean ? run.transit + lock.min_hold : check::longest_stall(lock.ttl, lock.retry);
    }
    const Interval time{turn.acquire.begin, run.end_of(turn, turn.acquire) + after + run.slack};
    waits.add(lock.group, time, call_id(turn));
  }
  waits.build();
  return waits;
}

// Returns when the last acquire of the turn's process began that succeeded before the turn's own
// began. A client that gets a lock is no longer backing off from an earlier fault. `holds` has the
// process's successful turns that precede `turn`.
Nanos last_recovery(const std::vector<const Turn*>& holds, const Turn& turn) {
  const auto last = std::find_if(holds.rbegin(), holds.rend(), [&](const Turn* hold) {
    return hold->acquire.end <= turn.acquire.begin;
  });
  return last == holds.rend() ? -kNever : (*last)->acquire.begin;
}

}  // namespace

void judge_waiters(const Run& run, const std::vector<Hold>& holds, std::vector<Breach>& found) {
  const std::vector<Vacancy> vacancies = find_vacancies(run, holds);
  const check::OverlapIndex waits = index_waits(run);
  Nanos fastest = kNever;
  std::vector<const Turn*> replaced;
  for (const Hold& hold : holds) {
    if (hold.successor != nullptr) replaced.push_back(hold.turn);
    fastest = std::min(fastest, hold.turn->acquire.end - hold.turn->acquire.begin);
  }

  // A caller that retries at once is still waiting. For each client and group of locks, this has
  // the period of its consecutive failed calls.
  std::map<std::pair<ActorId, std::uint32_t>, Interval> tries;
  std::map<ActorId, std::vector<const Turn*>> holds_of_process;
  for (const Turn& turn : run.turns) {
    const Nanos recovered = last_recovery(holds_of_process[turn.process], turn);
    if (turn.acquire.ok) holds_of_process[turn.process].push_back(&turn);
    check_durations(run, turn, recovered, found);
    const Lock& lock = run.locks[turn.lock];
    const Interval call{turn.acquire.begin, run.end_of(turn, turn.acquire)};
    if (lock.ttl == 0 || lock.masters == 0) continue;

    Interval& wait = tries.try_emplace({turn.client, lock.group}, call).first->second;
    const Nanos pause = check::longest_pause_of_waiter(lock.ttl, lock.retry);
    if (call.begin > wait.end + pause + run.transit) wait.begin = call.begin;
    wait.end = turn.acquire.ok ? -kNever : call.end;

    const auto is_earlier = [&](const Vacancy& one) {
      return std::tie(one.group, one.time.end) <= std::tie(lock.group, call.begin);
    };

    // Judge the call against each vacancy that it overlaps.
    for (auto next = std::ranges::partition_point(vacancies, is_earlier);
         next != vacancies.end() && next->group == lock.group && next->time.begin <= call.end;
         ++next) {
      const Interval idle{std::max(call.begin, next->time.begin),
                          std::min(call.end, next->time.end) + 1};
      const bool has_rivals = waits.overlaps(lock.group, idle, call_id(turn));
      const Waiter waiter(run, turn, *next, recovered);
      std::optional<Breach> breach = waiter.find_stall(wait.begin, has_rivals);
      if (!breach && !has_rivals) breach = waiter.find_refusal(fastest);
      if (!breach) breach = waiter.find_slow_handover(wait.begin);
      if (!breach) breach = waiter.find_excused_stall();
      if (breach && !waits_for_own_process(run, replaced, *breach)) found.push_back(*breach);
    }
  }
}

}  // namespace holdfast::contract
