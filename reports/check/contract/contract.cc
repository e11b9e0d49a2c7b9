// The rules about holders.
#include "reports/check/contract/contract.h"

#include <map>
#include <set>
#include <span>

#include "reports/check/contract/leases.h"
#include "reports/check/thresholds.h"

namespace holdfast::contract {
namespace {

// If a new holder overlaps more than this many others beyond the lock's permits, the oldest is
// forgotten. That keeps the running time linear.
constexpr std::size_t kMostOverlaps = 8;

class HolderRules {
 public:
  HolderRules(const Run& run, std::vector<Breach>& found) : run_(run), found_(found) {}

  // Judges the holds, which must be in the order of their grants. Sets their
  // successors.
  void judge(std::span<Hold> holds) {
    for (Hold& hold : holds) {
      enter_lock(hold);
      if (run_.locks.size() > 1) enter_data(hold);
      check_fencing_token(*hold.turn);
    }
    for (const Hold& hold : holds) {
      check_deadline(*hold.turn);
      if (hold.successor == nullptr) check_undisturbed_hold(*hold.turn);
      if (hold.successor != nullptr) check_honesty(*hold.turn, *hold.successor);
    }
  }

  // Reports an uncaught error of the lock library. If a holder had lost its lease by then, it is
  // only a weakness, because many libraries react to a lost lock in that way. A watchdog may learn
  // of the loss while the holder releases. An error that leaves the process alive may be reported
  // even later, for example when Python collects a failed task.
  void judge_crash(ActorId process, Nanos at) {
    Breach crash{Check::library_crash, nullptr, {at, at}};
    for (const Turn& turn : run_.turns) {
      if (turn.process != process || turn.acquire.begin > at) continue;
      crash.turn = &turn;
      const bool is_over = at > std::min(run_.end_of(turn, turn.release), turn.skipped_release);
      const bool may_be_late = all_.of(turn).hold(kLives, {at, at});
      const bool was_holding =
          turn.acquire.ok && turn.acquire.end <= at && (!is_over || may_be_late);
      // A fault that begins as the holder leaves can explain only an error during the release.
      const Nanos last_inside = is_over ? std::max(turn.acquire.end, turn.left - 1) : turn.left;
      if (was_holding && why_unprotected(run_, turn, std::min(at, last_inside)) != Excuse::none) {
        crash.excuse = Excuse::throws_on_loss;
      }
    }
    found_.push_back(crash);
  }

 private:
  // Adds a holder to those `inside` a critical section. Returns the earlier ones that should have
  // kept it out, which are none or at least one for each permit.
  std::vector<Hold*> enter(Hold& hold, std::vector<Hold*>& inside) const {
    const Turn& turn = *hold.turn;
    const std::uint32_t permits = run_.locks[turn.lock].permits;
    std::erase_if(inside, [&](const Hold* one) { return one->turn->left <= turn.acquire.end; });

    std::vector<Hold*> rivals;
    for (Hold* const earlier : inside) {
      if (inside.size() >= permits && earlier->turn->excludes(turn)) rivals.push_back(earlier);
    }
    inside.push_back(&hold);
    if (rivals.size() > permits + kMostOverlaps) inside.erase(inside.begin());
    if (rivals.size() < permits) rivals.clear();
    return rivals;
  }

  void add_overlap(const Turn& earlier, const Turn& later, Excuse excuse) {
    const Nanos at = later.acquire.end;
    if (later.left <= at && later.release.begin != at) return;  // It never began its work.
    const Interval overlap{at, std::min({earlier.left, later.left, run_.end})};
    found_.push_back({Check::mutual_exclusion, &earlier, overlap, excuse, &later});
  }

  // Reports the overlaps of a new holder with the earlier holders of its lock.
  void enter_lock(Hold& hold) {
    const Turn& turn = *hold.turn;
    const std::uint32_t permits = run_.locks[turn.lock].permits;
    std::vector<std::pair<Excuse, const Turn*>> leases;
    for (Hold* const earlier : enter(hold, holders_[turn.lock])) {
      leases.emplace_back(why_unprotected(run_, *earlier->turn, turn.acquire.end), earlier->turn);
      if (permits == 1 && earlier->successor == nullptr && proves_loss(turn, *earlier->turn)) {
        earlier->successor = &turn;
      }
    }

    // One holder per permit must have had a valid lease to keep the new one out. Take the holders
    // with the weakest excuses. The best excuse among those applies, and its oldest holder is
    // named.
    if (permits > 1 && !leases.empty()) {
      std::ranges::sort(leases);
      leases = {*std::ranges::find(leases, leases[permits - 1].first,
                                   [](auto one) { return one.first; })};
    }
    for (const auto& [excuse, holder] : leases) {
      add_overlap(*holder, turn, std::max(excuse, why_unprotected(run_, turn, turn.acquire.end)));
    }
  }

  // Reports the overlaps with holders of other locks that guard the same data.
  void enter_data(Hold& hold) {
    std::set<const Turn*> others;
    for (const history::ResourceId data : run_.locks[hold.turn->lock].guards) {
      for (const Hold* const earlier : enter(hold, users_[data])) {
        if (earlier->turn->lock != hold.turn->lock) others.insert(earlier->turn);
      }
    }
    for (const Turn* const other : others) add_overlap(*other, *hold.turn, Excuse::none);
  }

  // Returns true if the servers granted `later` after `holder`, and nothing can give the lock back
  // to `holder`. The lock could come back through a delayed copy of the holder's acquire, an old
  // copy of the data, a second master, or an expired key whose server's clock jumps back.
  bool proves_loss(const Turn& later, const Turn& holder) const {
    const Interval call{holder.acquire.begin, holder.acquire.end};
    return decided_at(run_, later, later.acquire) > call.end &&
           all_.of(holder).hold(kAnswered, call) &&
           all_.hold(kNoRollback, {call.begin, holder.left});
  }

  // Checks what the lock says to a holder that has lost it.
  void check_honesty(const Turn& holder, const Turn& successor) {
    const Nanos lost = successor.acquire.end;

    // A nested acquire may take the lock again, so only what precedes it counts.
    const auto reentry =
        std::ranges::find_if(holder.reentries, [lost](Interval call) { return call.end >= lost; });
    const Nanos until =
        reentry == holder.reentries.end() ? holder.left : std::min(holder.left, reentry->begin);

    // No extend that begins after the successor's grant may succeed.
    const auto untrue = std::ranges::find_if(
        holder.extends, [lost](const Call& extend) { return extend.ok && extend.begin > lost; });
    if (untrue != holder.extends.end() && untrue->end < until) {
      found_.push_back({Check::loss_notification,
                        &holder,
                        {untrue->end, untrue->end},
                        Excuse::none,
                        &successor,
                        &*untrue});
    }

    // The lock must notice the loss within one lease. This applies if the lock reports losses, if
    // its watchdog keeps moving the deadline, or if the caller asks whether it still holds the
    // lock.
    const auto due_by = [&](Nanos at) {
      return lost + all_.of(holder).missed_time({lost, at}) + check::longest_lease(holder.ttl) +
             run_.slack;
    };
    const Nanos unaware_until = std::min({holder.told, until, run_.end});
    const Nanos due = due_by(unaware_until);
    const bool moves_deadline =
        holder.watchdog && holder.deadline != kNever && holder.deadline > due;
    const auto stale = std::ranges::find_if(holder.checks, [&](const Call& check) {
      return check.ok && check.end <= until && check.begin > due_by(check.end);
    });
    if ((holder.reports_loss || moves_deadline) && unaware_until > due) {
      found_.push_back(
          {Check::loss_notification, &holder, {due, unaware_until}, Excuse::none, &successor});
    } else if (stale != holder.checks.end()) {
      found_.push_back({.check = Check::loss_notification,
                        .turn = &holder,
                        .time = {stale->end, stale->end},
                        .rival = &successor,
                        .seen = Cause::held_after_loss});
    }
    if (holder.told <= lost) check_undisturbed_hold(holder);
  }

  // Reports an acquire that succeeded with a deadline that had already passed. A pause or a slow
  // clock during the call excuses this, because a lock cannot notice a pause that follows its last
  // look at the clock.
  void check_deadline(const Turn& holder) {
    const Nanos at = holder.acquire.end;
    if (holder.first_deadline > at) return;
    if (all_.of(holder).missed_time({holder.acquire.begin, at}) > check::kRounding) return;
    found_.push_back({Check::validity, &holder, {at, at}});
  }

  // Reports a fencing token that does not exceed the highest so far. Readers may share a token, and
  // concurrent acquires may get their tokens in either order.
  void check_fencing_token(const Turn& later) {
    if (later.fencing_token <= 0 || later.reads) return;
    const Turn*& highest = highest_[later.lock];
    if (highest == nullptr || later.fencing_token > highest->fencing_token) {
      highest = &later;
      return;
    }

    const bool is_concurrent = decided_at(run_, later, later.acquire) <= highest->acquire.end;
    if (is_concurrent && later.fencing_token != highest->fencing_token) return;
    const Nanos at = later.acquire.end;
    const Excuse excuse =
        std::max(data_loss(run_, {0, at}), wrong_clock(run_, at, check::kRounding));
    found_.push_back({Check::token_order, highest, {at, at}, excuse, &later});
  }

  // Reports the first failure of a hold, if nothing had hindered the holder until then.
  void check_undisturbed_hold(const Turn& holder) {
    // If held() revealed the loss, `told` is the start of that call. The loss may have happened at
    // any time until the call returned, so extend the interval to that return.
    Breach first{Check::undisturbed_hold, &holder, {holder.told, holder.told}};
    for (const Call& check : holder.checks) {
      const bool may_have_told = check.begin - run_.slack <= holder.told && check.end != kNever;
      if (may_have_told) first.time.end = std::max(first.time.end, check.end);
    }

    // Find what came first: the report of a loss, or a failed call.
    const auto consider = [&](const Call& call) {
      if (call.ok || call.end == kNever || call.begin > first.time.begin) return;
      first.time = {call.begin, call.end};
      first.call = &call;
    };
    consider(holder.release);
    for (const Call& extend : holder.extends) consider(extend);
    // A waiting writer may keep a reader out, and a semaphore may have no second permit.
    if (!holder.reads && run_.locks[holder.lock].permits == 1) {
      consider(holder.failed_reentry);
    }

    // In real time, the release begins a little after the end of the critical section.
    const Nanos lag = first.call == &holder.release ? run_.slack : 0;
    if (first.time.begin > std::min(holder.left + lag, run_.end) || holder.was_cancelled) return;

    const Interval hold{holder.acquire.begin - run_.reconnect, first.time.end};
    const bool may_fail = first.call != nullptr && !has_failed(run_, holder, *first.call);
    if (may_fail || is_disturbed(holder, first.call, hold)) return;

    // Look for an excuse as if the loss had not been reported. The report itself ends the lease, so
    // it would otherwise always be excused.
    Turn untold = holder;
    untold.told = kNever;
    const bool is_later_extend = first.call != nullptr &&
                                 holder.kind_of(*first.call) == LockCall::renewal &&
                                 first.call != holder.extends.data();
    first.excuse =
        std::max({is_later_extend ? Excuse::limited_extends : Excuse::none,
                  why_unprotected(run_, untold, hold.end),
                  data_loss(run_, {decided_at(run_, holder, holder.acquire), hold.end}),
                  wrong_clock(run_, hold.end, check::kRounding),
                  first.call == nullptr ? moved_deadline(run_, holder, hold) : Excuse::none});

    // A design limit means that the lease was over or a fault had ended it. Failing is then right.
    if (!is_design_limit(first.excuse)) found_.push_back(first);
  }

  // Returns true if a fault during `hold` can explain that `call` failed or, if that is null, that
  // the lock reported a loss.
  bool is_disturbed(const Turn& holder, const Call* call, Interval hold) const {
    const Conditions own = all_.of(holder);
    if (!own.hold(kRuns, hold)) return true;

    // A lock may end with the request that acquired it. It then reports a loss, or its release
    // finds nothing to do, but the lock is free.
    if (!own.hold(kNoCancellation, hold) && !(call == &holder.release && stays_taken(holder))) {
      return true;
    }
    if (call == nullptr) return !own.hold(kUndisturbed, hold);

    // A fault during the acquire may have left only a bare majority of several masters. On a single
    // master, the grant shows that the client had recovered, and only later messages count: those
    // of the watchdog, and those of the call.
    if (run_.locks[holder.lock].masters == 1) {
      hold.begin = holder.watchdog ? holder.acquire.end : call->begin;
    }
    return !own.hold(kUndisturbed, hold) || own.may_fail_fast(call->begin, holder.acquire.end);
  }

  // Returns true if a caller was refused after the holder's release, before anyone got the lock.
  bool stays_taken(const Turn& holder) const {
    Nanos refused = kNever, granted = kNever;
    for (const Turn& other : run_.turns) {
      const Call& call = other.acquire;
      if (other.lock != holder.lock || call.end < holder.release.begin || &other == &holder) {
        continue;
      }
      const bool is_refusal = has_failed(run_, other, call) &&
                              call.begin >= holder.release.end + check::kBackgroundGrace &&
                              all_.of(other).hold(kUndisturbed, {call.begin, call.end});
      if (is_refusal) refused = std::min(refused, call.end);
      if (call.ok) granted = std::min(granted, call.end);
    }
    return refused < granted && run_.locks[holder.lock].min_hold == 0;
  }

  const Run& run_;
  const Conditions all_{run_};
  std::vector<Breach>& found_;
  // Those who may still be in their critical sections, by lock and by guarded resource.
  std::map<std::size_t, std::vector<Hold*>> holders_, users_;
  std::map<std::size_t, const Turn*>
      highest_;  // By lock: who has the highest fencing token so far.
};

// Returns true if the harm may come from the skipped release of `lost`. Until a release, a library
// may keep state in its process, also for other keys, or keep the key on the servers.
bool follows_skipped_release(const Run& run, const Turn& lost, const Breach& breach) {
  const auto is_affected = [&](const Turn* turn) {
    return turn != nullptr && (turn->process == lost.process ||
                               run.locks[turn->lock].group == run.locks[lost.lock].group);
  };
  return lost.skipped_release <= breach.time.end &&
         (is_affected(breach.turn) || is_affected(breach.rival));
}

}  // namespace

std::vector<Breach> judge(const Run& run) {
  std::vector<Hold> holds;
  for (const Turn& turn : run.turns) {
    if (turn.acquire.ok) holds.push_back({&turn});
  }
  std::ranges::sort(holds, {}, [](const Hold& hold) {
    return std::tie(hold.turn->acquire.end, hold.turn->left, hold.turn->id);
  });

  std::vector<Breach> found;
  HolderRules rules(run, found);
  rules.judge(holds);
  for (const auto& [process, at] : run.library_crashes) rules.judge_crash(process, at);
  judge_waiters(run, holds, found);

  // Excuse each breach that follows a jump of a client's wall clock, because a lock that reads that
  // clock can go wrong in any way after a jump.
  for (Breach& breach : found) {
    if (breach.excuse == Excuse::none && has_wall_clock_jumped(run, breach.turn, breach.time.end)) {
      breach.excuse = Excuse::wall_clock;
    }
  }

  for (const Turn& lost : run.turns) {
    if (lost.skipped_release == kNever || !lost.needs_release) continue;
    for (Breach& breach : found) {
      if (breach.excuse == Excuse::none && follows_skipped_release(run, lost, breach)) {
        breach.excuse = Excuse::needs_release;
      }
    }
  }
  return found;
}

}  // namespace holdfast::contract
