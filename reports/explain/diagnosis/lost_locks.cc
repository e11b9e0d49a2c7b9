#include "reports/explain/diagnosis/lost_locks.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "reports/explain/diagnosis/clocks.h"

namespace holdfast::report {
namespace {

using check::Interval;
using history::Call;
using history::Event;
using history::Kind;
using history::Nanos;

// Returns the client's pauses during `time` as the cause, or nullopt if none of them matters.
std::optional<Diagnosis> blame_pauses(const Record& record, const Grant& holder, Interval time) {
  Diagnosis paused{Cause::pause};
  for (const EventIndex index : record.disruptions) {
    const Event& event = record.event(index);
    if (!event.is(Kind::process_paused) || event.actor != holder.actor) continue;
    const bool is_in_time =
        event.at < time.end && record.running_from(holder.actor, event.at, 0) > time.begin;
    if (is_in_time && !record.calm.is_negligible(event)) paused.faults.push_back(index);
  }
  return paused.faults.empty() ? std::nullopt : std::optional(paused);
}

// Returns when the command behind `write` was sent, or when a copy of the key arrived.
Nanos sent_at(const Event& write) { return write.is_command() ? write.sent_at() : write.at; }

// Follows the keys of one holder. Its functions leave it to their callers to name the holder.
class LostLock {
 public:
  LostLock(const Record& record, const Grant& holder) : record_(record), holder_(holder) {
    HOLDFAST_CHECK(holder.setup != nullptr);
  }

  std::optional<Diagnosis> at(Nanos time) const;
  Diagnosis expiry(const KeySpan& key, Nanos at) const;
  Diagnosis late_deadline(EventIndex computed) const;

 private:
  // How one key stopped backing the holder.
  struct Loss {
    EventIndex event = 0;  // 0 if it never backed the holder, and kNoEvent if it still does.
    check::KeySpanIndex span = 0;
  };

  bool owns(const KeySpan& key) const;
  std::vector<Loss> losses(EventIndex end) const;
  const Event& last_write(const KeySpan& lost, Nanos at) const;
  bool wrote_to_replaced_master(Nanos at) const;
  bool ran_for_lease(Interval time, bool changed_key) const;

  Diagnosis cause_of(const Loss& loss) const;
  Diagnosis failover() const;
  Diagnosis own_removal(EventIndex index) const;
  std::optional<Diagnosis> early_expiry(const KeySpan& key, const Event& write, Nanos at) const;
  std::optional<Diagnosis> untrue_renewal(const Event& write, Nanos expired) const;
  Diagnosis missing_renewal(Interval unrenewed) const;
  Diagnosis overrun(Interval unrenewed) const;
  Diagnosis without_keys(Nanos at) const;

  const Record& record_;
  const Grant& holder_;
};

// -- The holder's keys

// Callers in one process may share a token. A key of one that holds the lock at the same time or
// later is not this holder's, but the key of an earlier one may have been passed on.
bool LostLock::owns(const KeySpan& key) const {
  const Grant& writer = record_.grants[key.grant];
  if (!record_.backs(key, holder_.index)) return false;
  if (writer.outer != holder_.index) return writer.section.end <= holder_.returned.at;

  // In a shared lock, an unanswered attempt can leave a second member beside the one that won.
  const auto has_winning_token = [&](const KeySpan& other) { return other.token == holder_.token; };
  return !holder_.setup->is_shared() || holder_.token == 0 || has_winning_token(key) ||
         std::ranges::none_of(record_.key_spans, has_winning_token);
}

// Returns the state of each address before `end`, those that backed the holder longest first. An
// address stops backing it with the change that leaves too few of its keys there.
std::vector<LostLock::Loss> LostLock::losses(EventIndex end) const {
  std::vector<Loss> cells(holder_.setup->nodes.size());
  check::CellKeys visible;
  visible.reset(record_.cells());

  for (const check::CellChange& change : record_.of_lock[holder_.lock].changes) {
    if (change.event >= end) break;
    const auto is_owned = [this](check::KeySpanIndex span) {
      return owns(record_.key_spans[span]);
    };
    const auto is_replaced = [&](check::KeySpanIndex span) {
      return record_.key_spans[span].entry == change.entry;
    };
    Loss& cell = cells[change.cell - record_.first_cell(holder_.lock)];

    // Assume that the change ends the backing, and take that back if enough keys remain.
    for (const check::KeySpanIndex span : visible.in(change.cell)) {
      if (cell.event == kNoEvent && is_replaced(span) && is_owned(span))
        cell = {change.event, span};
    }
    visible.apply(change);
    std::uint32_t count = 0;
    for (const check::KeySpanIndex span : visible.in(change.cell)) {
      if (is_owned(span) && ++count >= holder_.setup->keys_needed) cell = {kNoEvent, span};
    }
  }

  std::ranges::sort(cells, std::greater(), &Loss::event);
  return cells;
}

// Returns the last command by `at` that wrote the lost key, on its node or on a master before it.
const Event& LostLock::last_write(const KeySpan& lost, Nanos at) const {
  const Event& opened = record_.event(lost.opened);
  if (opened.is_command() && opened.actor != 0) return opened;

  for (const KeySpan& key : record_.key_spans | std::views::drop(1) | std::views::reverse) {
    const Event& write = record_.event(key.opened);
    const bool same_address = holder_.setup->nodes.size() == 1 ||
                              record_.address_of(key.node) == record_.address_of(lost.node);
    if (key.from <= at && key.lock == holder_.lock && same_address && write.is_command() &&
        write.actor != 0 && owns(key)) {
      return write;
    }
  }
  return opened;
}

bool LostLock::wrote_to_replaced_master(Nanos at) const {
  const auto is_promotion = [&](EventIndex index) {
    return record_.event(index).at <= at &&
           record_.event(index).is(Kind::node_promoted, Kind::master_changed, Kind::slot_moved);
  };
  const auto is_hidden = [&](const KeySpan& key) {
    return key.grant == holder_.index && !key.visible && key.from <= at &&
           record_.event(key.opened).actor != 0;
  };
  return std::ranges::any_of(record_.disruptions, is_promotion) &&
         std::ranges::any_of(record_.key_spans, is_hidden);
}

// Returns true if a server ran a command of the holder's lease within `time`, without its ends, and
// the command changed a key or did not, as `changed_key` says.
bool LostLock::ran_for_lease(Interval time, bool changed_key) const {
  return std::ranges::any_of(record_.history.events, [&](const Event& event) {
    return event.is(Kind::command_executed) && event.grant == holder_.id &&
           event.call() == Call::lease && event.changed_key() == changed_key &&
           event.at > time.begin && event.at < time.end;
  });
}

// -- Causes

// Diagnoses the loss that left the holder without a quorum at `time`.
std::optional<Diagnosis> LostLock::at(Nanos time) const {
  const std::uint32_t quorum = holder_.setup->quorum;
  const bool has_valid_quorum = quorum >= 1 && quorum <= holder_.setup->nodes.size();
  if (!record_.history.setup.evidence.server_keys || !has_valid_quorum) return without_keys(time);

  const std::vector<Loss> cells = losses(index_after(record_, time));
  const auto decisive = cells.begin() + quorum - 1;
  if (decisive->event == kNoEvent) {
    // A member of a shared lock stays in its key after its timestamp has passed.
    const KeySpan& key = record_.key_spans[decisive->span];
    const Nanos end = sent_at(last_write(key, time)) + holder_.lease;
    if (!holder_.setup->is_shared() || end > time) return std::nullopt;
    return expiry(key, end);
  }
  if (wrote_to_replaced_master(time)) return failover();

  // The keys of failed attempts look like votes, so the decisive loss may be an earlier one.
  Diagnosis mildest = cause_of(*decisive);
  for (const Loss& earlier : std::ranges::subrange(decisive + 1, cells.end())) {
    if (earlier.event < holder_.called.event) break;
    Diagnosis other = cause_of(earlier);
    if (other.label() > mildest.label()) mildest = std::move(other);
  }
  return mildest;
}

// Diagnoses the loss of one key by the kind of event that removed it.
Diagnosis LostLock::cause_of(const Loss& loss) const {
  HOLDFAST_CHECK(loss.event != kNoEvent);
  const Event& event = record_.event(loss.event);
  const bool was_released = event.is_command() && loss.event < holder_.called.event;
  if (loss.event == 0 || was_released) {
    // A key whose absolute expiry time has passed is never stored.
    return blame_timestamps(record_, Clocks::of_clients_and_servers, holder_.returned.at,
                            check::certain_lease(holder_.lease))
        .value_or(Diagnosis{Cause::granted_without_quorum, holder_.returned.event});
  }

  // A key that expires while its server is down disappears only when that restarts.
  const KeySpan& key = record_.key_spans[loss.span];
  const bool expired_while_down =
      event.is(Kind::node_started) && key.deadline >= 0 && key.deadline <= event.at;
  if (event.is(Kind::key_expired) || expired_while_down) {
    Diagnosis expired = expiry(key, expired_while_down ? key.deadline : event.at);
    if (expired.event == kNoEvent) expired.event = loss.event;
    return expired;
  }

  if (event.is(Kind::node_started)) return {Cause::restart, loss.event};
  if (event.is(Kind::key_dropped)) {
    using enum history::DropCause;
    if (event.drop_cause() == restart) return {Cause::restart, loss.event};
    if (event.drop_cause() != resync && event.drop_cause() != failover) {
      return {Cause::eviction, loss.event};
    }
  }
  if (!event.is_command() || event.actor == 0) return failover();

  const check::GrantIndex writer = record_.find(event.actor, event.grant);
  const bool is_own = record_.same_process(event.actor, holder_.actor) &&
                      (writer == 0 || record_.grants[writer].actor == holder_.actor);
  return is_own ? own_removal(loss.event) : diagnose_foreign_write(record_, loss.event);
}

// Blames the lock for a failover if the last WAIT of its acquire fell short.
Diagnosis LostLock::failover() const {
  if (holder_.tracks_lease() || holder_.setup->nodes.size() > 1) return {Cause::failover};
  if (!holder_.returned.happened()) return {Cause::failover};

  for (EventIndex i = holder_.returned.event; i > holder_.called.event; --i) {
    const Event& event = record_.event(i);
    if (event.actor == 0 || !record_.same_process(event.actor, holder_.actor)) continue;
    if (event.is(Kind::wait_returned) && !event.replicated()) return {Cause::wait_ignored};
    if (event.is(Kind::wait_returned, Kind::key_set)) break;
  }
  return {Cause::failover};
}

// Diagnoses the command at `index`, with which the holder's own process removed its key. That is a
// mistake unless the lock was already lost.
Diagnosis LostLock::own_removal(EventIndex index) const {
  const Event& removal = record_.event(index);
  HOLDFAST_CHECK(removal.is_command());

  // A nested acquire may create a key that was lost, and its release then deletes it.
  const StoredKey* const key = record_.changed_by(index);
  if (key != nullptr && key->set.at > holder_.returned.at) {
    if (const auto earlier = at(key->set.at - 1)) return *earlier;
  }

  // An acquire that sets the TTL to what is left of the lease removes the key if nothing is left.
  const Interval call{holder_.called.at, holder_.returned.at};
  if (key != nullptr && removal.at <= call.end && key->set.at + holder_.lease <= removal.at) {
    return diagnose_late_grant(record_, holder_, call, key->set.at + holder_.lease);
  }

  // A library with several keys on one node gives up the rest when it has lost too many.
  for (const StoredKey& other : record_.keys | std::views::reverse) {
    const bool is_sibling = key != nullptr && other.grant == key->grant &&
                            other.node == key->node && holder_.setup->keys.size() > 1 &&
                            other.entry != key->entry;
    const bool was_lost = other.removed.event < index && holder_.returned.before(other.removed) &&
                          !record_.event(other.removed.event).is(Kind::key_deleted);
    if (is_sibling && was_lost) return cause_of({other.removed.event, other.last_span});
  }

  // A library may clean up after a failed renewal, even before it reports the loss.
  const bool had_ended = holder_.window_end != kNoEvent && holder_.window.end <= removal.at &&
                         !record_.event(holder_.window_end).is(Kind::release_called);
  const bool is_cleanup = removal.call() == Call::lease && holder_.lost.happened() &&
                          !record_.calm.is_calm(holder_.actor, {holder_.returned.at, removal.at});
  if (is_cleanup && !had_ended && !holder_.watchdog) return {Cause::outage};
  if (had_ended || is_cleanup) return missing_renewal({holder_.confirmed_at(), removal.at});

  Diagnosis deleted{.cause = Cause::deleted_by_owner, .event = index};
  deleted.call = call_behind(record_, removal);
  if (deleted.call == LockCall::renewal) {
    deleted.remedy = "Never delete the key in a renewal, not even after an error.";
  }
  return deleted;
}

Diagnosis LostLock::expiry(const KeySpan& key, Nanos at) const {
  const Event& write = last_write(key, at);
  if (write.is_command() && write.actor != 0 && !record_.same_process(write.actor, holder_.actor)) {
    return diagnose_foreign_write(record_, key.opened);
  }

  if (const auto early = early_expiry(key, write, at)) return *early;
  if (at <= holder_.returned.at) {
    return diagnose_late_grant(record_, holder_, {holder_.called.at, holder_.returned.at}, at);
  }

  const bool has_deadline = holder_.window_known && holder_.claim != history::Claim::until_lost;
  if (has_deadline && at < holder_.window.end) {
    const MeasuredTime lease{
        {std::max(holder_.called.at, sent_at(write) - holder_.lease), holder_.window.end},
        holder_.actor,
        key.node};
    // An absolute expiry time also has the error that the client's clock had before the call.
    const Nanos gap = holder_.window.end - at;
    auto clock = blame_elapsed_time(record_, lease, gap);
    if (!clock && at < sent_at(write) + holder_.lease) {
      clock = blame_timestamps(record_, Clocks::of_clients, holder_.window.end, gap);
    }
    if (clock) return *clock;
    if (const auto lost = blame_data_loss(record_, {holder_.called.at, at});
        lost && lost->cause == Cause::failover) {
      return failover();
    }
    return untrue_renewal(write, at).value_or(Diagnosis{Cause::wrong_deadline});
  }
  return untrue_renewal(write, at).value_or(missing_renewal({write.at, at}));
}

// Diagnoses a key that expired at `at`, less than a lease after `write` was sent. The time is
// missing because the server's clock ran ahead, or because the key got too little. Returns nullopt
// if it is too little to have done the harm.
std::optional<Diagnosis> LostLock::early_expiry(const KeySpan& key, const Event& write,
                                                Nanos at) const {
  const Nanos full_term = sent_at(write) + holder_.lease;
  const Nanos early = full_term - at;

  // A holder cannot count on the part of its TTL that harmless drift takes, unless it has a
  // deadline that would otherwise have been right.
  const bool has_deadline = holder_.window_known && holder_.claim != history::Claim::until_lost;
  const bool broke_deadline = has_deadline && at >= holder_.returned.at &&
                              at < holder_.window.end &&
                              holder_.window.end <= full_term + check::kRounding;
  const Nanos gap = broke_deadline ? std::min(early, holder_.window.end - at + check::kRounding)
                                   : early - check::harmless_drift(holder_.lease);
  if (gap <= check::kRounding) return std::nullopt;

  std::optional<Diagnosis> found = blame_elapsed_time(record_, {{write.at, at}, 0, key.node}, gap);
  if (!found && write.node != key.node) {
    // A new master missed the write, or reads its predecessor's expiry time by another clock.
    Diagnosis replaced = failover();
    const auto skew = blame_timestamps(record_, Clocks::of_clients_and_servers, at, gap);
    if (!skew || skew->cause != Cause::server_clock) return replaced;
    replaced.faults = skew->faults;
    replaced.early = early;
    return replaced;
  }
  if (const auto lost = blame_data_loss(record_, {write.at, at}); !found && lost) {
    if (lost->cause == Cause::restart) return lost;
  }
  if (!found) found = blame_timestamps(record_, Clocks::of_clients_and_servers, at, gap);

  // An absolute expiry time is short by as much as a fault held up the command inside the client.
  const bool was_held_up =
      record_.calm.disturbed_until(holder_.actor, sent_at(write)) > sent_at(write) - early &&
      holder_.called.at < sent_at(write) - gap;
  const Nanos needed_until = has_deadline ? holder_.window.end : holder_.section.end;
  const bool did_the_harm =
      early > check::gross_shortfall(holder_.lease) ||
      (needed_until > at && needed_until <= full_term + check::kRounding && !holder_.watchdog);
  if (!found && did_the_harm && !was_held_up) {
    found = {.cause = Cause::short_ttl};
    if (write.is_command()) found->call = call_behind(record_, write);
  }

  if (found) found->early = early;
  return found;
}

// Looks for a renewal that reported success, although the key that `write` had set expired all the
// same: before that renewal returned, or without having been extended by a later one.
std::optional<Diagnosis> LostLock::untrue_renewal(const Event& write, Nanos expired) const {
  const std::optional<check::Renewal> renewal = record_.renewal_at(holder_, expired);
  if (!renewal || !renewal->succeeded) return std::nullopt;

  const bool sent_the_write = renewal->called.at <= sent_at(write);
  if (sent_the_write && renewal->returned.at >= expired) {
    Diagnosis late =
        diagnose_late_grant(record_, holder_, {renewal->called.at, renewal->returned.at}, expired);
    late.call = LockCall::renewal;
    return late;
  }

  // With several nodes, a renewal may succeed without this one.
  const Nanos long_enough =
      renewal->called.at + holder_.lease - check::gross_shortfall(holder_.lease);
  const bool came_in_time = renewal->returned.at < expired && expired < long_enough;
  if (sent_the_write || holder_.setup->nodes.size() > 1 || !came_in_time) return {};
  if (write.node != record_.masters(*holder_.setup, renewal->returned.event).front()) return {};
  return Diagnosis{Cause::false_renewal, renewal->returned.event};
}

// Diagnoses a holder that did not renew its key during `unrenewed`.
Diagnosis LostLock::missing_renewal(Interval unrenewed) const {
  const bool reached_max_hold =
      holder_.lost.happened() &&
      record_.event(holder_.lost.event).loss_reason() == history::LossReason::max_hold;
  if (!holder_.watchdog || reached_max_hold) return overrun(unrenewed);

  // Nothing stood in the watchdog's way, and its client had no earlier fault to recover from.
  const bool is_fast = has_fast_network(record_, holder_);
  const bool told =
      holder_.time_of(holder_.lost, INT64_MAX) <= unrenewed.end + check::kBackgroundGrace;
  const Interval hold{std::min(holder_.returned.at, unrenewed.begin), unrenewed.end};
  if (is_fast && record_.calm.has_settled_connections(holder_.actor, *holder_.setup, hold)) {
    return {told && !holder_.tracks_lease() ? Cause::watchdog_gives_up : Cause::watchdog_stopped};
  }

  // There was a fault, but it ended in time for one more renewal.
  const Interval last_chance{unrenewed.end - check::last_chance_to_renew(holder_.lease),
                             unrenewed.end};
  if (is_fast && record_.calm.is_calm(holder_.actor, last_chance)) {
    // A library that reports the loss may still have been reconnecting, unless it wrote again.
    const Nanos healed = record_.calm.disturbed_until(holder_.actor, unrenewed.end);
    const bool held_on = holder_.time_of(holder_.lost, INT64_MAX) >= unrenewed.end;
    const bool was_back = held_on && ran_for_lease({healed, last_chance.begin}, true);
    if (was_back || (!told && !ran_for_lease(unrenewed, false))) {
      return {Cause::watchdog_gives_up};
    }
  }

  if (const auto paused = blame_pauses(record_, holder_, unrenewed)) return *paused;
  const auto clock = blame_elapsed_time(record_, {unrenewed, holder_.actor},
                                        check::last_chance_to_renew(holder_.lease));
  return clock && clock->cause == Cause::client_clock ? *clock : Diagnosis{Cause::outage};
}

// Diagnoses a critical section that outlasted a lease without a watchdog. A pause or a slow
// clock is the cause only if the rest of the section would have fitted into the lease.
Diagnosis LostLock::overrun(Interval unrenewed) const {
  const Nanos since = unrenewed.begin;
  const Interval rest{since, std::max(holder_.section.end, unrenewed.end - check::kRounding)};
  if (record_.client_deadline(holder_.actor, since, holder_.lease) <= rest.end) {
    return {Cause::long_work};
  }
  if (const auto paused = blame_pauses(record_, holder_, rest)) return *paused;

  const auto clock =
      blame_elapsed_time(record_, {rest, holder_.actor}, rest.end - since - holder_.lease);
  return clock && clock->cause == Cause::client_clock ? *clock : Diagnosis{Cause::long_work};
}

// Guesses why the holder had lost the lock by `at`, from the faults alone.
Diagnosis LostLock::without_keys(Nanos at) const {
  const Interval lease{holder_.called.at, at};
  if (const auto lost = blame_data_loss(record_, lease)) return *lost;
  const Nanos left = holder_.called.at + holder_.lease - at;
  const auto clock = blame_timestamps(record_, Clocks::of_clients_and_servers, at,
                                      std::max(left, check::harmless_drift(holder_.lease)));
  if (clock) return *clock;

  const bool may_have_expired = at - holder_.returned.at >= check::certain_lease(holder_.lease);
  if (record_.calm.is_settled(holder_.actor, *holder_.setup, lease)) {
    const bool knew_of_loss = holder_.lost.happened() && holder_.lost.at <= at;
    return may_have_expired || knew_of_loss ? missing_renewal(lease)
                                            : Diagnosis{Cause::admitted_too_many};
  }
  if (const auto paused = blame_pauses(record_, holder_, lease)) return *paused;
  return {may_have_expired && !holder_.watchdog ? Cause::long_work : Cause::outage};
}

// Finds the key that completes the quorum when they are ordered by expiry, and asks why the claim
// outlasts it.
Diagnosis LostLock::late_deadline(EventIndex computed) const {
  if (computed == kNoEvent) return {Cause::wrong_deadline};
  const Interval claim{record_.event(computed).at, record_.event(computed).validity_end()};
  const Interval hold{holder_.called.at, claim.begin};
  const std::optional<Diagnosis> lost = blame_data_loss(record_, hold);
  if (wrote_to_replaced_master(claim.begin) || (lost && lost->cause == Cause::failover)) {
    return failover();
  }

  std::vector<Loss> cells = losses(computed);
  const auto was_dropped = [this](const Loss& loss) {
    return loss.event != kNoEvent && loss.event != 0 &&
           record_.event(loss.event).is(Kind::key_dropped, Kind::node_started);
  };
  if (lost && std::ranges::any_of(cells, was_dropped)) return *lost;
  if (holder_.setup->quorum < 1 || holder_.setup->quorum > cells.size()) {
    return {Cause::wrong_deadline};
  }

  std::ranges::sort(cells, std::greater(), [this](const Loss& loss) {
    const Nanos deadline = record_.key_spans[loss.span].deadline;
    return deadline < 0 ? INT64_MAX : deadline;
  });
  const Loss& decisive = cells[holder_.setup->quorum - 1];
  if (decisive.span == 0) return cause_of(decisive);

  // The quorum that the client counted may include any key that ends too early, and not the
  // decisive one, whose renewal may still be under way.
  const auto gap_of = [&](const Loss& loss) {
    const KeySpan& one = record_.key_spans[loss.span];
    return claim.end - (loss.event == kNoEvent ? one.deadline : std::min(one.deadline, one.to));
  };
  const auto lease_of = [&](const KeySpan& one) {
    const Nanos begin =
        std::max(holder_.called.at, sent_at(last_write(one, claim.begin)) - holder_.lease);
    return MeasuredTime{{begin, claim.end}, holder_.actor, one.node, computed};
  };
  for (const Loss& early : cells | std::views::drop(holder_.setup->quorum - 1)) {
    if (early.span == 0) continue;
    const auto clock =
        blame_elapsed_time(record_, lease_of(record_.key_spans[early.span]), gap_of(early));
    if (clock) return *clock;
  }

  // The rest of the gap is the client's arithmetic, unless the key got less than the lease.
  const KeySpan& key = record_.key_spans[decisive.span];
  const Nanos gap = gap_of(decisive);
  const Nanos shortfall = sent_at(last_write(key, claim.begin)) + holder_.lease - key.deadline;
  const auto skew =
      blame_timestamps(record_, Clocks::of_clients_and_servers, claim.end, gap, computed);
  if (skew && (shortfall > 0 || gap <= check::kRounding)) return *skew;
  if (shortfall + check::kRounding < gap) return {Cause::wrong_deadline};
  const Nanos gross = shortfall - check::gross_shortfall(holder_.lease);
  const bool is_short = gross > 0 && !blame_elapsed_time(record_, lease_of(key), gross);
  return {is_short ? Cause::short_ttl : Cause::wrong_deadline};
}

Diagnosis about(const Grant& holder, Diagnosis diagnosis) {
  diagnosis.grant = holder.index;
  return diagnosis;
}

}  // namespace

std::optional<Diagnosis> diagnose_lost_lock(const Record& record, const Grant& holder, Nanos at) {
  std::optional<Diagnosis> found = LostLock(record, holder).at(at);
  return found ? std::optional(about(holder, std::move(*found))) : std::nullopt;
}

Diagnosis diagnose_expiry(const Record& record, const Grant& holder, const KeySpan& key, Nanos at) {
  return about(holder, LostLock(record, holder).expiry(key, at));
}

Diagnosis diagnose_late_deadline(const Record& record, const Grant& holder, EventIndex computed) {
  return about(holder, LostLock(record, holder).late_deadline(computed));
}

Diagnosis diagnose_foreign_write(const Record& record, EventIndex index) {
  const Event& write = record.event(index);
  HOLDFAST_CHECK(write.is_command() && write.changes_key());
  const StoredKey* const victim = record.changed_by(index);
  const check::GrantIndex owner = victim == nullptr ? 0 : victim->grant;

  // A contender that compares timestamps takes a valid lease for an expired one. The lease began
  // no earlier than its owner's call.
  if (write.call() == Call::acquire && victim != nullptr) {
    const Nanos left = record.grants[owner].called.at + record.grants[owner].lease - write.at;
    if (auto clock = blame_timestamps(record, Clocks::of_clients, write.at, left)) {
      clock->event = index;
      return *clock;
    }
  }

  const auto has_same_token = [&](const StoredKey& key) {
    return &key != victim && key.token == victim->token && key.set.event <= index &&
           key.setter != 0 && record.same_process(key.setter, write.actor) &&
           record.grants[key.grant].outer != record.grants[owner].outer;
  };
  if (victim != nullptr && victim->token != 0) {
    const Grant& writer = record.grants[record.find(write.actor, write.grant)];
    const bool reported_it = writer.token == victim->token && writer.index != owner;
    if (reported_it || std::ranges::any_of(record.keys, has_same_token)) {
      return {Cause::shared_token, index, owner};
    }
  }

  Cause cause = Cause::extended_by_non_owner;
  if (write.is(Kind::key_set)) cause = Cause::overwritten_by_non_owner;
  if (write.is(Kind::key_deleted)) cause = Cause::deleted_by_non_owner;
  return {cause, index, owner, call_behind(record, write)};
}

Diagnosis diagnose_late_grant(const Record& record, const Grant& holder, Interval call,
                              Nanos expired) {
  // The lock cannot notice a pause that follows its last look at the clock. If the client ran for
  // less than the lease, any pause may have done so. Otherwise only one that outlasted the key.
  const bool ran_out_in_pause =
      record.client_deadline(holder.actor, expired - holder.lease, holder.lease) > call.end;
  const Interval critical{ran_out_in_pause ? call.begin : expired - 1, call.end + 1};
  if (auto paused = blame_pauses(record, holder, critical)) {
    paused->is_guess = !ran_out_in_pause;
    return about(holder, *paused);
  }

  if (!states_validity(record, holder)) return about(holder, {Cause::unchecked_validity});
  const auto clock = blame_elapsed_time(record, {call, holder.actor}, call.end - expired);
  return about(holder, clock.value_or(Diagnosis{Cause::granted_after_expiry}));
}

std::optional<Diagnosis> blame_data_loss(const Record& record, Interval time) {
  const auto& events = record.history.events;
  const auto first = std::ranges::lower_bound(events, time.begin, {}, &Event::at);
  for (const Event& event : std::ranges::subrange(first, events.end())) {
    if (event.at > time.end) break;
    if (event.is(Kind::node_promoted, Kind::node_demoted, Kind::master_changed)) {
      return Diagnosis{Cause::failover};
    }
    if (!record.stores_locks(event.node)) continue;
    if (event.is(Kind::node_started) && event.incarnation() > 1) return Diagnosis{Cause::restart};

    // Only a flush, an eviction or a cancellation has no symptom, and only the first two a node.
    // The history has no events for other keys than the lock's, such as a fencing counter.
    const bool removed_keys = event.is(Kind::fault_fired) &&
                              event.symptom() == history::Symptom::none &&
                              !record.calm.is_negligible(event);
    if (removed_keys) return Diagnosis{Cause::eviction};
  }
  return std::nullopt;
}

LockCall call_behind(const Record& record, const Event& command) {
  const Grant* const grant = record.grant(command.grant);
  if (command.call() == Call::release) return LockCall::release;
  if (command.call() == Call::acquire || grant == nullptr || !grant->acquired) {
    return LockCall::acquire;
  }
  if (command.call() == Call::background) return LockCall::release;

  // Until its first renewal, a holder without a watchdog can only be finishing its acquire.
  const bool renews = grant->watchdog || record.renewal_at(*grant, command.sent_at());
  return renews ? LockCall::renewal : LockCall::acquire;
}

bool has_fast_network(const Record& record, const Grant& grant) {
  const history::Setup& setup = record.history.setup;
  const auto fell_short = [](const Event& e) {
    return e.is(Kind::wait_returned) && !e.replicated();
  };
  const bool can_time_out = setup.slowest_round_trip >= grant.setup->request_timeout ||
                            check::slowest_request(setup) >= check::certain_lease(grant.lease);
  return !(setup.slowest_round_trip > 0 && can_time_out) &&
         !(setup.replicas_lag && std::ranges::any_of(record.history.events, fell_short));
}

bool states_validity(const Record& record, const Grant& holder) {
  return holder.window_known && record.history.setup.claims_of(holder.actor).signals_loss;
}

}  // namespace holdfast::report
