#include "reports/explain/diagnosis/diagnose.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "reports/explain/diagnosis/applications.h"
#include "reports/explain/diagnosis/clocks.h"
#include "reports/explain/diagnosis/lost_locks.h"
#include "reports/explain/diagnosis/stalls.h"

namespace holdfast::report {
namespace {

using check::Interval;
using check::Invariant;
using check::Rule;
using check::Witness;
using history::Event;
using history::Kind;
using history::Nanos;

// Returns true if an acquire that stored no key of its own relied on another holder's with the same
// token. One that was disturbed and changed nothing may instead have taken an error for success.
bool took_key_for_own(const Record& record, const Grant& holder) {
  const Interval call{holder.called.at, holder.returned.at};
  const auto is_twin = [&](const Grant& other) {
    return other.acquired && other.outer != holder.outer && other.token == holder.token &&
           other.called.at <= call.end && other.section.end >= call.begin;
  };
  const auto is_its_write = [&](const Event& event) {
    return event.is(Kind::command_executed) && event.changed_key() && event.at >= call.begin &&
           event.at <= call.end && record.same_process(event.actor, holder.actor);
  };
  return holder.token != 0 && std::ranges::any_of(record.all_grants(), is_twin) &&
         (record.calm.is_calm(holder.actor, call) ||
          std::ranges::any_of(record.history.events, is_its_write));
}

// Returns the worst of the reasons why the holders, earliest first, were not backed at `at`, when
// the last of them entered.
Diagnosis diagnose_overlap(const Record& record, const std::vector<const Grant*>& holders,
                           Nanos at) {
  if (holders.size() < 2 || holders.front()->lock != holders.back()->lock) {
    return {Cause::late_access};
  }
  const Grant& first = *holders.front();
  const Grant& last = *holders.back();

  // Without the keys, every holder is a suspect, so one excuse is enough.
  const bool has_keys = record.history.setup.evidence.server_keys;
  std::optional<Diagnosis> chosen;
  for (const Grant* const holder : holders) {
    std::optional<Diagnosis> loss = diagnose_lost_lock(record, *holder, at);
    if (!loss) continue;
    const bool is_worse = !chosen || loss->label() < chosen->label();
    const bool is_milder = !chosen || loss->label() > chosen->label();
    if (has_keys ? is_worse : is_milder) chosen = std::move(loss);
  }

  // If no key was lost, a contender may have taken what was left of a lease for over.
  if (!chosen) {
    const Nanos left = first.called.at + first.lease - at;
    return blame_timestamps(record, Clocks::of_clients_and_servers, at, left)
        .value_or(Diagnosis{Cause::admitted_too_many, last.returned.event, last.index});
  }

  if (chosen->cause == Cause::granted_without_quorum &&
      took_key_for_own(record, record.grants[chosen->grant])) {
    chosen->cause = Cause::shared_token;
  }
  return *chosen;
}

// Diagnoses two fencing tokens that are equal or in the wrong order.
Diagnosis diagnose_token_order(const Record& record, const Witness& witness) {
  const Grant& one = record.grants[record.find(witness.first_actor, witness.first_grant)];
  const Grant& other = record.grants[record.find(witness.second_actor, witness.second_grant)];
  const Nanos end = std::max(one.returned.at, other.returned.at);

  // Each of several servers has its own counter, and a deposed master can keep counting.
  const bool has_copies =
      std::ranges::count(record.history.setup.nodes, false, &history::NodeSetup::guarded) > 1;
  const Nanos begin = has_copies ? 0 : std::min(one.called.at, other.called.at);
  if (const auto lost = blame_data_loss(record, {begin, end})) return *lost;

  // A token may be a timestamp from anywhere within its call.
  const Nanos apart =
      std::max(one.called.at, other.called.at) - std::min(one.returned.at, other.returned.at);
  return blame_timestamps(record, Clocks::of_clients_and_servers, end, apart)
      .value_or(Diagnosis{Cause::unordered_tokens});
}

// Diagnoses wrong data. The lock is involved only if its earlier holder had lost it.
Diagnosis diagnose_access(const Record& record, const check::CheckResult& result,
                          Invariant invariant, const Witness& witness) {
  // Fencing would have stopped a stale write if the tokens had been in order.
  const Grant* earlier = record.grant(witness.first_grant);
  const Grant* later = record.grant(witness.second_grant);
  for (const Witness& disorder : result[Invariant::token_order].witnesses) {
    const bool is_same_pair = std::minmax(disorder.first_grant, disorder.second_grant) ==
                              std::minmax(witness.first_grant, witness.second_grant);
    if (invariant == Invariant::stale_write && is_same_pair) {
      return diagnose_token_order(record, disorder);
    }
  }

  // A store has no lock, and must reject an outdated write by itself.
  const history::Setup& setup = record.history.setup;
  if (!setup.evidence.resource && setup.locks.empty()) {
    return blame_data_loss(record, {0, witness.overlap.end})
        .value_or(Diagnosis{Cause::unchecked_write});
  }

  if (earlier == nullptr || later == nullptr) return {Cause::late_access};
  earlier = &record.grants[earlier->outer];
  later = &record.grants[later->outer];
  if (later->returned.before(earlier->returned)) std::swap(earlier, later);
  const bool overlapped = earlier->acquired && earlier->section.end > later->returned.at;
  const bool may_share = earlier->setup->permits > 1 || (earlier->reads && later->reads);
  if (!overlapped || may_share) return {Cause::late_access};
  return diagnose_overlap(record, {earlier, later}, later->returned.at);
}

// Diagnoses a holder that did not learn of its loss in time. The loss was at `witness.first.end`.
Diagnosis diagnose_unreported_loss(const Record& record, const Grant& holder,
                                   const Witness& witness) {
  if (witness.rule == Rule::recreated_key) {
    const EventIndex write = witness.events.back();
    const auto is_replaced = [&](const StoredKey& key) {
      return key.removed.event == write && key.grant != 0 && key.grant != holder.index;
    };
    if (std::ranges::any_of(record.keys, is_replaced)) return diagnose_foreign_write(record, write);
    return {Cause::renewal_recreates_key, write, holder.index};
  }

  // A lock without a deadline learns of a loss from its next renewal, so it has one TTL.
  const Nanos due = record.client_deadline(holder.actor, witness.first.end, holder.lease);
  const bool is_excused = holder.claim == history::Claim::until_lost &&
                          (!states_validity(record, holder) || witness.overlap.begin < due);
  if (is_excused) {
    return diagnose_lost_lock(record, holder, witness.overlap.begin)
        .value_or(Diagnosis{Cause::long_work});
  }

  // The holder was unaware for at least this long after it should have known.
  const Nanos late = std::min(witness.overlap.end - witness.overlap.begin,
                              witness.overlap.begin - witness.first.end);
  const auto clock =
      blame_elapsed_time(record, {{holder.called.at, witness.overlap.end}, holder.actor}, late);
  if (clock && !holder.tracks_lease()) return *clock;
  return {Cause::loss_not_reported, kNoEvent, holder.index};
}

// Diagnoses a renewal that did not extend the key, or extended it by less and less.
Diagnosis diagnose_renewal(const Record& record, const Grant& holder, const Witness& witness) {
  if (witness.rule == Rule::shrinking_ttl) {
    return {.cause = Cause::short_ttl,
            .event = witness.events.back(),
            .grant = holder.index,
            .call = LockCall::renewal,
            .detail = "The TTL shrinks with each renewal.",
            .remedy = "Compute each expiry time from the current time, not from the previous one."};
  }

  // The renewal may have removed the key, or found another holder's key with the same token.
  const auto loss = diagnose_lost_lock(record, holder, witness.overlap.begin);
  if (loss && loss->cause == Cause::deleted_by_owner && loss->call == LockCall::renewal)
    return *loss;
  for (const check::KeyWrite& write : record.key_writes) {
    const Event& command = record.event(write.event);
    const bool is_of_call = command.grant == holder.id &&
                            command.sent_at() >= witness.first.begin &&
                            command.at <= witness.first.end;
    if (is_of_call && !record.backs(record.key_spans[write.previous], holder.index)) {
      return diagnose_foreign_write(record, write.event);
    }
  }

  // A server that is ahead by a whole lease does not keep a key with an absolute expiry time.
  const auto skew = blame_timestamps(record, Clocks::of_clients_and_servers, witness.overlap.begin,
                                     check::gross_shortfall(holder.lease));
  if (skew) return *skew;
  const bool has_wrong_unit = loss && loss->cause == Cause::short_ttl;
  return has_wrong_unit ? *loss
                        : Diagnosis{Cause::false_renewal, witness.events.back(), holder.index};
}

// Tells the usual reaction to a lost lock from a crash that has no such reason.
Diagnosis diagnose_crash(const Record& record, const Witness& witness) {
  const Nanos at = witness.overlap.begin;
  const auto had_lost_lock = [&](const Grant& holder) {
    const bool was_holding = holder.acquired && holder.outer == holder.index &&
                             record.same_process(holder.actor, witness.first_actor) &&
                             holder.crashed.at == at && holder.section.end == at;
    if (!was_holding) return false;
    return holder.lost.happened() ||
           (record.history.setup.evidence.server_keys && diagnose_lost_lock(record, holder, at));
  };
  const bool follows_loss = std::ranges::any_of(record.all_grants(), had_lost_lock);
  return {follows_loss ? Cause::throws_on_loss : Cause::library_crash, witness.events.back()};
}

Diagnosis diagnose_busy_loop(const Record& record, const Witness& witness) {
  const EventIndex last = witness_event(record, witness, Kind::command_executed);
  if (last == kNoEvent) return {Cause::busy_loop};
  const Nanos took = std::max<Nanos>(1, witness.first.end - witness.first.begin);
  const auto rate = (check::kBusyCommands - 1) * check::kSecond / static_cast<std::size_t>(took);
  return {.cause = Cause::busy_loop,
          .event = last,
          .call = call_behind(record, record.event(last)),
          .detail = fmt::format("That is {} commands per second.", grouped(rate))};
}

// Diagnoses an untrue result of the lock core. It cannot know of a lost key or a wrong clock.
Diagnosis diagnose_false_result(const Record& record, const Grant& caller, const Witness& witness) {
  const Interval so_far{0, witness.overlap.end};
  if (const auto lost = blame_data_loss(record, so_far)) return *lost;
  for (const history::NodeSetup& server : record.history.setup.nodes) {
    const auto clock = blame_elapsed_time(record, {so_far, caller.actor, server.node}, 0);
    if (clock) return *clock;
  }
  const bool is_release = witness.first.begin != caller.called.at;
  return {Cause::false_result, kNoEvent, caller.index,
          is_release ? LockCall::release : LockCall::acquire};
}

// Passes the witness to the function for its invariant. `first` is its first grant.
Diagnosis diagnose_grant(const Record& record, const check::CheckResult& result,
                         Invariant invariant, const Witness& witness, const Grant& first) {
  const Nanos at = witness.overlap.begin;
  switch (invariant) {
    case Invariant::mutual_exclusion:
    case Invariant::lease_exclusion:
      return diagnose_overlap(record, holders_of(record, witness), at);
    case Invariant::quorum_backed:
      return diagnose_lost_lock(record, first, at).value_or(Diagnosis{Cause::shared_token});
    case Invariant::validity:
      if (witness.rule != Rule::late_grant) {
        return diagnose_late_deadline(
            record, first,
            witness_event(record, witness, Kind::validity_checked, Kind::valid_until));
      }
      // The lock core records its own look at the clock, so it knew that the lease had ended.
      if (first.tracks_lease()) return {Cause::granted_after_expiry, kNoEvent, first.index};
      return diagnose_late_grant(record, first, {first.called.at, first.returned.at},
                                 first.acquired_until);
    case Invariant::effective_renewal:
      return diagnose_renewal(record, first, witness);
    case Invariant::loss_notification:
      return diagnose_unreported_loss(record, first, witness);
    case Invariant::token_order:
      return diagnose_token_order(record, witness);
    case Invariant::zombie_renewal:
      return {Cause::zombie_renewal, kNoEvent, first.index};
    case Invariant::leak:
      return diagnose_leak(record, result, witness);
    case Invariant::progress:
      return diagnose_progress(record, result, witness);
    case Invariant::handover:
      return diagnose_handover(record, witness);
    case Invariant::bounded_calls:
      return diagnose_bounded_calls(record, witness);
    case Invariant::truthful_outcome:
      return diagnose_false_result(record, first, witness);
    default:
      return diagnose_access(record, result, invariant, witness);
  }
}

}  // namespace

Diagnosis diagnose(const Record& record, const check::CheckResult& result, Invariant invariant,
                   const Witness& witness) {
  // These witnesses need no grant, but an event. Those of an external history may lack either.
  const bool has_event =
      !witness.events.empty() && witness.events.back() < record.history.events.size();
  if (!has_event || !record.history.setup.excerpt_of.empty()) return {};
  if (record.history.setup.is_application())
    return diagnose_application(record, invariant, witness);
  if (invariant == Invariant::library_crash) return diagnose_crash(record, witness);
  if (invariant == Invariant::request_rate) return diagnose_busy_loop(record, witness);
  if (invariant == Invariant::non_owner_write) {
    return diagnose_foreign_write(record, witness_event(record, witness, Kind::key_set,
                                                        Kind::key_deleted, Kind::key_ttl_changed));
  }

  const Grant* const first = record.grant(witness.first_grant);
  if (first == nullptr) return diagnose_access(record, result, invariant, witness);
  Diagnosis diagnosis = diagnose_grant(record, result, invariant, witness, *first);

  // Work that outlasts the lease explains an overlap of critical sections, but not of leases.
  const Cause cause = diagnosis.cause;
  const bool has_overrun =
      first->acquired && !first->watchdog &&
      first->section.end - first->confirmed_at() > check::usable_lease(first->lease);
  const bool is_the_overrun =
      cause == Cause::pause || cause == Cause::long_work || cause == Cause::client_clock;
  const bool concerns_deadline = cause == Cause::wall_clock || cause == Cause::wrong_deadline;
  diagnosis.is_overdetermined =
      has_overrun &&
      (concerns_deadline ? invariant == Invariant::mutual_exclusion
                         : diagnosis.label() == Label::design_limit && !is_the_overrun);
  return diagnosis;
}

}  // namespace holdfast::report
