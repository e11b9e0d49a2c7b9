#include "reports/diagnose/diagnose.h"

#include <algorithm>
#include <map>
#include <utility>

#include "reports/check/context.h"
#include "reports/check/contract/leases.h"
#include "reports/diagnose/applications.h"
#include "reports/diagnose/blocking_keys.h"
#include "reports/diagnose/lost_locks.h"
#include "reports/diagnose/messages.h"
#include "reports/diagnose/origin.h"

namespace holdfast::report {
namespace {

using check::Check;
using check::Finding;

// Returns the write by which an acquire took over a key, because this holder and another had the
// same token at the same time. Returns kNoEvent if there was none by `at`.
EventIndex find_takeover(const Record& record, const Grant& holder, Nanos at) {
  const auto twin = std::ranges::find_if(record.all_grants(), [&](const Grant& other) {
    return other.acquired && other.actor != holder.actor && other.token == holder.token &&
           other.returned.at <= at &&
           other.time_of(other.finished(), record.end) >= holder.called.at;
  });
  if (twin == record.all_grants().end() || holder.setup->is_shared()) return kNoEvent;

  for (const check::KeyWrite& write : record.key_writes) {
    const Event& command = record.event(write.event);
    const KeySpan& before = record.key_spans[write.previous];
    const bool is_in_time =
        command.at >= std::max(holder.called.at, twin->called.at) && command.at <= at;
    const bool is_of_acquire = sending_call(record, command) == LockCall::acquire;
    if (is_in_time && is_of_acquire && write.next != 0 && before.token == holder.token &&
        before.deadline != history::kNoTtl && may_have_compared(record, write.event)) {
      return write.event;
    }
  }
  return kNoEvent;
}

// Returns the holder's first renewal during `time` that changed another's key, or created one.
std::optional<Diagnosis> find_blind_renewal(const Record& record, const Grant& holder,
                                            check::Interval time) {
  if (!record.history.setup.evidence.server_keys) return std::nullopt;
  for (EventIndex i = index_after(record, time.begin); i < index_after(record, time.end); ++i) {
    const Event& write = record.event(i);
    if (!write.is(Kind::key_set, Kind::key_ttl_changed) ||
        !record.same_process(write.actor, holder.actor)) {
      continue;
    }

    // A new key may be credited to a waiter in the holder's process.
    const bool is_of_lease = write.grant == holder.id && write.call() == history::Call::lease;
    if (!is_of_lease && (write.token != holder.token || write.sent_at() <= holder.returned.at)) {
      continue;
    }
    const StoredKey* const key = record.changed_by(i);
    if (key == nullptr) return Diagnosis{Cause::renewal_recreates_key, i, holder.index};
    if (is_of_lease && key->grant != holder.index) return diagnose_foreign_write(record, i);
  }
  return std::nullopt;
}

// Returns why the holder was not backed at `at`, or else why it had no lease then.
Diagnosis diagnose_holder(const Record& record, const Grant& holder, Nanos at) {
  Diagnosis found =
      diagnose_lost_lock(record, holder, at).value_or(Diagnosis{.grant = holder.index});
  const Excuse excuse = excuse_of(record, holder, at);
  const EventIndex takeover = excuse == Excuse::none ? find_takeover(record, holder, at) : kNoEvent;
  if (takeover != kNoEvent) return {Cause::shared_token, takeover, holder.index};
  if (found.cause != Cause::none) return found;
  if (found.excuse == Excuse::none) found.excuse = excuse;
  if (excuse != Excuse::none || !record.history.setup.evidence.server_keys) return found;

  // The holder's lease was still running. Either a renewal hid the loss by reporting success, or
  // the lock has several keys and another client deleted the one that mattered.
  const auto renewal = record.renewal_at(holder, at - 1);
  if (renewal && renewal->succeeded && found.event < renewal->called.event) {
    return find_blind_renewal(record, holder, {renewal->called.at, renewal->returned.at})
        .value_or(Diagnosis{Cause::false_renewal, renewal->returned.event, holder.index});
  }
  for (const check::KeyWrite& write : record.key_writes) {
    const Event& removal = record.event(write.event);
    const bool is_foreign = write.next == 0 && !record.same_process(removal.actor, holder.actor);
    if (is_foreign && removal.at <= at && record.key_spans[write.previous].grant == holder.index) {
      return diagnose_foreign_write(record, write.event);
    }
  }
  return found;
}

// Returns the earliest mistake, or else the best excuse, of the holders that overlapped at `at`.
Diagnosis diagnose_overlap(const Record& record, const std::vector<const Grant*>& holders,
                           Nanos at) {
  if (holders.size() < 2) return {};
  if (holders.front()->lock != holders.back()->lock) return {Cause::different_keys};

  std::vector<Diagnosis> all;
  all.reserve(holders.size());
  for (const Grant* const holder : holders) all.push_back(diagnose_holder(record, *holder, at));

  // Prefer a mistake, then a design limit, then any other excuse, and then the earlier event.
  const Diagnosis best = std::ranges::min(all, {}, [](const Diagnosis& one) {
    return std::tuple(one.cause == Cause::none, !is_design_limit(one.excuse), one.is(Cause::none),
                      one.event);
  });

  // If nobody lost a key, the last acquire should not have succeeded.
  const bool lost_no_key = best.is(Cause::none) && best.event == kNoEvent;
  return lost_no_key ? Diagnosis{Cause::none, holders.back()->returned.event, holders.back()->index}
                     : best;
}

// Returns the lost data or the wrong clock that can have misled a correct lock by the time `at`.
Diagnosis misleading_fault(const Record& record, Nanos at) {
  const Excuse loss = data_loss(record.contract_input, {0, at});
  return {.excuse = loss != Excuse::none ? loss : wrong_clock(record.contract_input, at, 0)};
}

// Returns true if the holder had called its release when it sent the write that `executed` shows.
bool is_sent_after_release(const Record& record, const Event& executed, const Grant& holder) {
  const auto sent = std::ranges::find_if(record.history.events, [&](const Event& e) {
    return e.is(Kind::write_sent) && e.actor == executed.actor && e.grant == executed.grant &&
           e.resource == executed.resource && e.value() == executed.value();
  });
  return sent != record.history.events.end() && holder.release_called.happened() &&
         holder.release_called.event < sent - record.history.events.begin();
}

// Diagnoses wrong data by the last read and the last write of the finding's clients.
Diagnosis diagnose_unguarded_access(const Record& record, const Finding& finding) {
  std::map<history::ActorId, const Event*> reads, writes;
  for (const EventIndex index : record.accesses) {
    const Event& access = record.event(index);
    if (access.at > finding.overlap.begin) break;
    const bool is_involved =
        access.actor == finding.first_actor || access.actor == finding.second_actor;
    if (is_involved && access.is_accepted() && access.resource == finding.resource) {
      (access.is_write() ? writes : reads)[access.actor] = &access;
    }
  }

  const auto was_interrupted = [&](EventIndex index) {
    const Grant* const grant = record.grant(record.event(index).grant);
    return record.event(index).is_accepted_write() && grant != nullptr &&
           grant->crashed.happened() && grant->crashed.event == grant->section_end;
  };
  if (finding.check == Check::sum && std::ranges::any_of(record.accesses, was_interrupted)) {
    return {.detail = "A holder crashed after one of its writes.",
            .remedy = "No lock undoes a write. Make the writes one transaction."};
  }

  for (const auto& [client, write] : writes) {
    const Grant* const grant = record.grant(write->grant);
    if (grant == nullptr || !grant->acquired) return {Cause::no_lock};
    const check::Interval section = record.grants[grant->outer].section;
    if (is_sent_after_release(record, *write, record.grants[grant->outer])) {
      return {Cause::commit_after_unlock};
    }
    if (write->at > section.end) return {.excuse = Excuse::late_access};
    const bool uses_read = finding.check != Check::stale_write && finding.check != Check::runs_once;
    if (uses_read && reads.contains(client) && reads[client]->at < section.begin) {
      return {Cause::read_before_lock};
    }
  }
  return {};
}

// Diagnoses wrong data. The lock is involved only if its earlier holder had lost it.
Diagnosis diagnose_access(const Record& record, const Finding& finding) {
  const Grant* earlier = record.grant(finding.first_grant);
  const Grant* later = record.grant(finding.second_grant);
  if (earlier == nullptr || later == nullptr) return diagnose_unguarded_access(record, finding);
  earlier = &record.grants[earlier->outer];
  later = &record.grants[later->outer];
  if (later->returned.before(earlier->returned)) std::swap(earlier, later);

  const bool overlapped = earlier->acquired && earlier->section.end > later->returned.at;
  const bool may_share = earlier->setup->permits > 1 || (earlier->reads && later->reads);
  if (overlapped && !may_share) {
    return diagnose_overlap(record, {earlier, later}, later->returned.at);
  }
  if (finding.check == Check::runs_once && earlier->lock == later->lock &&
      earlier->release_called.before(later->returned)) {
    return {Cause::early_unlock};
  }
  return diagnose_unguarded_access(record, finding);
}

// Diagnoses a failed call of a holder, or a loss that it was told of. The key may still have been
// there when the call began. Then only another client's write during the call explains the failure,
// because the holder's own release is meant to delete the key.
Diagnosis diagnose_failed_hold(const Record& record, const Grant& holder, const Finding& finding) {
  Diagnosis before = diagnose_holder(record, holder, finding.overlap.begin);
  if (before.cause != Cause::none) return before;

  const auto during = diagnose_lost_lock(record, holder, finding.harmed_at());
  const bool is_foreign =
      during && during->is(Cause::deleted_by_non_owner, Cause::overwritten_by_non_owner);
  return is_foreign ? *during : before;
}

// Diagnoses a holder that did not learn of its loss in time.
Diagnosis diagnose_unreported_loss(const Record& record, const Grant& holder,
                                   const Finding& finding) {
  const bool has_rival = finding.second_grant != 0;
  const Nanos lost = has_rival ? finding.second.begin : finding.first.end;
  const Nanos at = finding.harmed_at();
  if (auto blind = find_blind_renewal(record, holder, {lost - 1, at})) return *blind;

  if (finding.seen == Cause::held_after_loss) return {finding.seen, kNoEvent, holder.index};
  if (has_rival && diagnose_lost_lock(record, holder, at)) {
    if (finding.harmed_call == LockCall::renewal) {
      return {Cause::false_renewal, kNoEvent, holder.index};
    }
    return {.grant = holder.index,
            .remedy =
                "Report a loss if a renewal is refused, and also if none has succeeded for a TTL."};
  }
  if (has_rival || holder.tracks_lease()) return {.grant = holder.index};
  return diagnose_holder(record, holder, finding.overlap.begin);
}

// Diagnoses a renewal that reported success, but did not extend the holder's key. The cause is
// false_renewal, unless there is a more specific one.
Diagnosis diagnose_renewal(const Record& record, const Grant& holder, const Finding& finding) {
  const check::Interval call = finding.first;
  const Nanos returned_at = finding.overlap.begin;

  // The renewal wrote without checking whose key it was.
  if (auto blind = find_blind_renewal(record, holder, call)) return *blind;

  // The holder itself had deleted the key, or made it expire early.
  const auto loss = diagnose_lost_lock(record, holder, returned_at);
  if (loss && loss->is(Cause::deleted_by_owner, Cause::short_ttl)) return *loss;

  // A correct renewal may send an absolute expiry time, which a wrong clock makes too early.
  const Excuse clock =
      wrong_clock(record.contract_input, returned_at, check::gross_shortfall(holder.lease));
  const Cause cause = clock == Excuse::none ? Cause::false_renewal : Cause::none;
  return {.cause = cause, .event = finding.events.back(), .grant = holder.index, .excuse = clock};
}

// Diagnoses a deadline that had passed at the grant, or that is later than the expiry of the keys.
Diagnosis diagnose_deadline(const Record& record, const Grant& holder, const Finding& finding) {
  const Nanos at = finding.overlap.begin;
  const auto loss = diagnose_lost_lock(record, holder, at);
  if (finding.is_avoidable_harm()) {
    // If the key is still there, the lock may just have miscalculated its deadline.
    return {loss ? Cause::unchecked_validity : Cause::none, kNoEvent, holder.index};
  }
  if (finding.seen == Cause::unchecked_validity) return diagnose_holder(record, holder, at);
  if (loss && !loss->is(Cause::none)) return *loss;

  // The holder has not lost its key yet. Find the key that would have expired first if the holder
  // had kept the lock.
  const KeySpan* first_to_expire = nullptr;
  for (const StoredKey& key : record.keys) {
    if (key.grant != holder.index || key.set.at > at || key.removed.at < at) continue;
    const KeySpan& span = record.deadline_before(key, index_after(record, at));
    if (span.deadline < 0) continue;
    if (first_to_expire == nullptr || span.deadline < first_to_expire->deadline) {
      first_to_expire = &span;
    }
  }
  if (first_to_expire == nullptr) return misleading_fault(record, at);

  const Nanos gap = finding.first.end - first_to_expire->deadline;
  const Excuse excuse =
      std::max(data_loss(record.contract_input, {holder.called.at, at}),
               wrong_clock(record.contract_input, finding.first.end,
                           std::min(gap / 2, check::harmless_drift(holder.lease))));
  if (excuse != Excuse::none) return {.grant = holder.index, .excuse = excuse};

  // The key's expiry time and the deadline each assume that their clock keeps its present rate.
  for (const contract::Fault& fault : record.contract_input.faults) {
    if (!fault.is(contract::Fault::Type::drift) || !fault.touches({at, at})) continue;
    const Nanos least_ppm = gap / 2 / std::max<Nanos>(1, holder.lease / 1'000'000);
    if (fault.node != 0 && fault.size > least_ppm) {
      return {.grant = holder.index, .excuse = Excuse::server_clock};
    }
    if (fault.node == 0 && record.same_process(fault.process, holder.actor) &&
        -fault.size > least_ppm) {
      return {.grant = holder.index, .excuse = Excuse::client_clock};
    }
  }

  // Blame a short TTL only if a client set it. A replica's copy of the key does not show which
  // renewal it comes from.
  const bool is_short = record.event(first_to_expire->opened).actor != 0 &&
                        shortfall_of(record, holder, *first_to_expire, first_to_expire->deadline) >
                            check::gross_shortfall(holder.lease);
  return {is_short ? Cause::short_ttl : Cause::wrong_deadline, kNoEvent, holder.index};
}

// Diagnoses a waiter that did not get the lock. A fault that excuses the wait can leave a key
// behind, and make the waiter's retries renew that key. It cannot cause another mistake, such as a
// key without a TTL.
Diagnosis diagnose_wait(const Record& record, const Grant& waiter, const Finding& finding) {
  Diagnosis found = diagnose_blocked_waiter(record, waiter, finding);
  const bool is_own_retry = found.is(Cause::zombie_renewal) && found.grant == waiter.index;
  const bool is_excused =
      is_design_limit(finding.excuse) && (found.is(Cause::key_left_behind) || is_own_retry);
  return is_excused ? Diagnosis{.grant = waiter.index} : found;
}

Diagnosis diagnose_busy_loop(const Record& record, const Finding& finding) {
  const EventIndex last = last_event_of(record, finding, Kind::command_executed);
  if (last == kNoEvent) return {Cause::busy_loop};
  const Nanos took = std::max<Nanos>(1, finding.first.length());
  const auto rate = (check::kBusyCommands - 1) * check::kSecond / static_cast<std::size_t>(took);
  return {.cause = Cause::busy_loop,
          .event = last,
          .call = sending_call(record, record.event(last)),
          .detail = "That is " + check::with_commas(rate) + " commands per second."};
}

// Returns what the keys and commands show about a finding, with an excuse if they show no mistake.
Diagnosis find_cause(const Record& record, const Finding& finding) {
  const Check check = finding.check;
  if (finding.seen == Cause::unchecked_write || finding.seen == Cause::gives_up_early) {
    // A call that fails at once with an error has not given up waiting.
    const Grant* const caller = record.grant(finding.first_grant);
    const bool has_thrown = caller != nullptr && finding.first.length() <= check::kTransit &&
                            caller->returned.happened() &&
                            record.event(caller->returned.event).note != 0;
    return {finding.excuse == Excuse::none && !has_thrown ? finding.seen : Cause::none};
  }
  if (check::info(check).needs(check::kDeclaration) || check == Check::stale_write) {
    return diagnose_access(record, finding);
  }
  if (check == Check::library_crash) return {Cause::none, finding.events.back()};
  if (check == Check::busy_loop) return diagnose_busy_loop(record, finding);
  if (check == Check::non_owner_write) {
    return diagnose_foreign_write(record, last_event_of(record, finding, Kind::key_set,
                                                        Kind::key_deleted, Kind::key_ttl_changed));
  }

  const Grant* const first = record.grant(finding.first_grant);
  if (first == nullptr) return {};
  const Nanos at = finding.overlap.begin;
  switch (check) {
    case Check::mutual_exclusion:
    case Check::lease_exclusion:
      return diagnose_overlap(record, holders_of(record, finding), at);
    case Check::key_lost:
      return diagnose_holder(record, *first, at);
    case Check::undisturbed_hold:
      return diagnose_failed_hold(record, *first, finding);
    case Check::validity:
      return diagnose_deadline(record, *first, finding);
    case Check::false_renewal:
      return diagnose_renewal(record, *first, finding);
    case Check::loss_notification:
      return diagnose_unreported_loss(record, *first, finding);
    case Check::zombie_renewal:
      return {Cause::zombie_renewal, kNoEvent, first->index};
    case Check::key_left_behind:
      return diagnose_leak(record, *first, finding);
    case Check::progress:
    case Check::slow_handover:
      return diagnose_wait(record, *first, finding);
    case Check::token_order:
    case Check::truthful_outcome:
      return misleading_fault(record, finding.overlap.end);
    default:
      return {.grant = first->index};
  }
}

// Returns true if the cause depends on which caller in a process sent a command, and the history
// does not say so.
bool needs_unknown_sender(const Record& record, const Diagnosis& found) {
  if (found.event == kNoEvent || !record.event(found.event).is_command() ||
      !found.is(Cause::deleted_by_owner, Cause::deleted_by_non_owner,
                Cause::overwritten_by_non_owner, Cause::extended_by_non_owner)) {
    return false;
  }
  const Event& command = record.event(found.event);
  const auto shares_process = [&](const history::Caller& one) {
    return record.same_process(one.client, command.actor);
  };

  return command.caller != command.actor &&
         record.same_process(command.actor, record.grants[found.grant].actor) &&
         std::ranges::any_of(record.history.setup.callers, shares_process);
}

// Returns the call that a finding without a cause is about.
LockCall call_without_cause(const Finding& finding) {
  if (finding.harmed_call == LockCall::reentry) return LockCall::acquire;
  return finding.harmed_call == LockCall::hold ? finding.entry().usual_call : finding.harmed_call;
}

// Returns true if a design limit hit a holder that also worked past its lease.
bool is_overdetermined(const Finding& finding, const Grant* holder) {
  if (holder == nullptr || !holder->acquired || holder->watchdog || !finding.is_limit()) {
    return false;
  }
  const Nanos usable = holder->lease - check::lease_margin(holder->lease);
  return holder->section.end - holder->confirmed_at() > usable &&
         !finding.is(Excuse::pause, Excuse::long_work, Excuse::client_clock);
}

}  // namespace

Finding diagnose(const Record& record, Finding finding) {
  if (finding.events.empty()) return finding;
  if (record.history.setup.is_application()) {
    static_cast<Diagnosis&>(finding) = diagnose_application(record, finding);
    return finding;
  }

  // Discard a cause that happened after the harm, because it cannot have led to it.
  const bool is_harm = finding.harmed != Property::none;
  Diagnosis found = find_cause(record, finding);
  const bool is_late =
      is_harm && found.event != kNoEvent && record.event(found.event).at > finding.harmed_at();
  if (is_late || needs_unknown_sender(record, found)) found = {.grant = found.grant};

  // An excuse that the keys suggest counts only if nobody was harmed and no command shows a
  // mistake. If several design limits fit the harm, the keys show which one has really caused it.
  const bool was_bug = finding.is_bug();
  if (found.cause == Cause::none && found.excuse != Excuse::none) found.detail = found.remedy = "";
  const bool refines_limit = is_design_limit(finding.excuse) && is_design_limit(found.excuse);
  if ((is_harm && !refines_limit) || found.cause != Cause::none || found.excuse == Excuse::none) {
    found.excuse = finding.excuse;
  }
  static_cast<Diagnosis&>(finding) = std::move(found);
  HOLDFAST_CHECK(finding.is_bug() == was_bug);

  if (finding.cause == Cause::none) finding.call = call_without_cause(finding);
  finding.is_overdetermined = is_overdetermined(finding, record.grant(finding.first_grant));
  if (finding.is_bug()) identify(record, finding);
  return finding;
}

}  // namespace holdfast::report
