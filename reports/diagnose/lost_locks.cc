#include "reports/diagnose/lost_locks.h"

#include <algorithm>
#include <functional>
#include <set>
#include <vector>

#include "reports/check/contract/leases.h"
#include "reports/check/index/contract_input.h"
#include "reports/diagnose/messages.h"

namespace holdfast::report {
namespace {

using history::Call;

// Returns when the command behind `write` was sent, or when a copy of the key arrived.
Nanos sent_at(const Event& write) { return write.is_command() ? write.sent_at() : write.at; }

// Returns the event of the command that the same call ran on the node before the write at `index`,
// if that command has changed nothing. Otherwise returns kNoEvent.
EventIndex look_before(const Record& record, EventIndex index) {
  const Event& write = record.event(index);
  for (EventIndex i = index; i-- > 0;) {
    const Event& e = record.event(i);
    if (!e.is(Kind::command_executed) || e.node != write.node || e.actor != write.actor) continue;
    if (e.sent_by == history::SentBy::background && write.sent_by != e.sent_by) continue;
    if (e.grant == write.grant && e.call() == write.call()) return e.changed_key() ? kNoEvent : i;
  }
  return kNoEvent;
}

// Follows the keys of one holder.
class LostLock {
 public:
  LostLock(const Record& record, const Grant& holder) : record_(record), holder_(holder) {
    HOLDFAST_CHECK(holder.setup != nullptr);
  }

  std::optional<Diagnosis> at(Nanos time) const;
  Diagnosis expiry(const KeySpan& key, Nanos at) const;
  const Event& last_write(const KeySpan& lost, Nanos at) const;

 private:
  // How one key stopped backing the holder.
  struct Loss {
    EventIndex event = 0;  // 0 if it never backed the holder, and kNoEvent if it still does.
    check::KeySpanIndex span = 0;
  };

  bool owns(const KeySpan& key) const;
  std::vector<Loss> losses(EventIndex end) const;
  Diagnosis unless_excused(Diagnosis mistake, Nanos at) const;
  Diagnosis cause_of(const Loss& loss) const;
  Diagnosis expiry_despite_failover(Nanos at) const;
  bool got_no_reply() const;
  bool unknown_sender_wrote_quorum() const;
  bool ignored_wait() const;
  bool reentered_foreign_key() const;
  Diagnosis own_removal(EventIndex index) const;

  const Record& record_;
  const Grant& holder_;
};

// -- The holder's keys

// Returns true if `key` counts as this holder's. Callers in one process may share a token. The key
// of another such caller counts only if that caller had left its critical section before this
// holder's acquire returned, because the key may then have been passed on.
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
      if (cell.event == kNoEvent && is_replaced(span) && is_owned(span)) {
        cell = {change.event, span};
      }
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

// -- Causes

// Diagnoses the loss that left the holder without a quorum at `time`.
std::optional<Diagnosis> LostLock::at(Nanos time) const {
  const std::uint32_t quorum = holder_.setup->quorum;
  const bool has_valid_quorum = quorum >= 1 && quorum <= holder_.setup->nodes.size();
  if (!record_.history.setup.evidence.server_keys || !has_valid_quorum) {
    // Without the keys, the commands still show an acquire that no server has confirmed.
    const bool has_asked =
        !commands_during(record_, holder_.actor, {holder_.called.at, holder_.returned.at}).empty();
    if (!has_asked || !holder_.acquired || !got_no_reply()) return std::nullopt;
    return unless_excused({Cause::granted_without_reply, holder_.returned.event, holder_.index},
                          holder_.returned.at);
  }

  const Loss decisive = losses(index_after(record_, time))[quorum - 1];
  if (decisive.event == kNoEvent) return std::nullopt;
  Diagnosis found = cause_of(decisive);
  if (found.excuse == Excuse::failover) {
    found = {.cause = ignored_wait() ? Cause::wait_ignored : Cause::none, .excuse = found.excuse};
  }
  found.grant = holder_.index;
  return found;
}

// Returns `mistake` if the lease was running at the time `at`, and otherwise the excuse.
Diagnosis LostLock::unless_excused(Diagnosis mistake, Nanos at) const {
  mistake.excuse = excuse_of(record_, holder_, at);
  if (mistake.excuse != Excuse::none) mistake.cause = Cause::none;
  return mistake;
}

// Diagnoses the loss of one key by the kind of event that removed it.
Diagnosis LostLock::cause_of(const Loss& loss) const {
  HOLDFAST_CHECK(loss.event != kNoEvent);

  // The acquire succeeded, although this server never had a key of the holder.
  if (loss.event == 0 || loss.event < holder_.called.event) {
    Cause cause = got_no_reply() ? Cause::granted_without_reply : Cause::granted_without_quorum;
    if (reentered_foreign_key()) cause = Cause::shared_token;

    // The acquire may have written a key or entry that counts for another caller in its process.
    const bool has_neighbour = std::ranges::any_of(record_.all_grants(), [&](const Grant& other) {
      return other.actor != holder_.actor && record_.same_process(other.actor, holder_.actor) &&
             other.section.begin <= holder_.returned.at && holder_.called.at < other.section.end;
    });
    if (cause == Cause::granted_without_quorum && has_neighbour &&
        (holder_.setup->is_shared() || unknown_sender_wrote_quorum())) {
      cause = Cause::none;
    }
    const Diagnosis mistake{cause, holder_.returned.event};
    const Diagnosis found = unless_excused(mistake, holder_.returned.at);

    // A call that outlasts the TTL can return a lease that is over, but not one that never began.
    const bool is_long = holder_.returned.at - holder_.called.at > holder_.lease / 2;
    const bool never_began = loss.event == 0 && !has_neighbour && cause != Cause::none;
    return is_long && never_began && found.is_end_of_ttl() ? mistake : found;
  }

  // A key that expires while its server is down disappears only when that restarts.
  const Event& event = record_.event(loss.event);
  const KeySpan& key = record_.key_spans[loss.span];
  const bool expired_while_down =
      event.is(Kind::node_started) && key.deadline >= 0 && key.deadline <= event.at;
  if (event.is(Kind::key_expired) || expired_while_down) {
    Diagnosis expired = expiry(key, expired_while_down ? key.deadline : event.at);
    if (expired.event == kNoEvent) expired.event = loss.event;
    return expired;
  }

  // No client removed the key, so the server lost it.
  if (!event.is_command() || event.actor == 0) {
    const Nanos slack = record_.history.setup.slack;
    return {
        .event = loss.event,
        .excuse = data_loss(record_.contract_input, {holder_.called.at - slack, event.at + slack})};
  }

  const check::GrantIndex writer = record_.find(event.actor, event.grant);
  const bool is_own = record_.same_process(event.actor, holder_.actor) &&
                      (writer == 0 || record_.grants[writer].actor == holder_.actor);
  return is_own ? own_removal(loss.event) : diagnose_foreign_write(record_, loss.event);
}

// Returns true if a fault hit the acquire of a driver, and no server then ran a command of its
// process whose reply could get through. Only a simulation has the replies themselves.
bool LostLock::got_no_reply() const {
  const check::Interval call{holder_.called.at, holder_.returned.at};
  const contract::Turn* const turn = find_turn(record_.contract_input, holder_);
  if (holder_.records_requests || turn == nullptr || call.empty()) return false;

  const auto sent = commands_during(record_, holder_.actor, call);
  const history::Message* const last = sent.empty() ? nullptr : sent.back();
  if (last != nullptr && !last->failed && last->answered >= 0 && last->answered <= call.end) {
    return false;
  }
  const auto first_fault = contract::Conditions(record_.contract_input)
                               .of(*turn)
                               .first_lapse(contract::kServed | contract::kOpenConnections, call);

  const auto is_answered = [&](const history::Message* command) {
    // A reply that is only late may still have arrived in time.
    const auto loses_reply = [&](const contract::Fault& fault) {
      return hinders(fault, *turn) && fault.node == command->node &&
             !fault.is(contract::Fault::Type::silence) &&
             fault.touches({command->sent, command->ran});
    };
    return command->ran >= std::max<Nanos>(0, *first_fault) && command->ran <= call.end &&
           std::ranges::none_of(record_.contract_input.faults, loses_reply);
  };
  return first_fault && std::ranges::none_of(sent, is_answered);
}

// Returns true if the holder's process changed keys on a quorum of the masters during the acquire,
// with commands whose caller is unknown. The holder may then have sent them.
bool LostLock::unknown_sender_wrote_quorum() const {
  std::set<history::NodeId> nodes;
  for (EventIndex i = holder_.called.event; i < holder_.returned.event; ++i) {
    const Event& event = record_.event(i);
    if (event.is(Kind::command_executed) && event.changed_key() && event.actor != 0 &&
        event.caller == 0 && record_.same_process(event.actor, holder_.actor)) {
      nodes.insert(event.node);
    }
  }
  return nodes.size() >= holder_.setup->quorum;
}

// Returns true if the last WAIT of the holder's acquire fell short.
bool LostLock::ignored_wait() const {
  if (holder_.tracks_lease() || holder_.setup->nodes.size() > 1 || !holder_.acquired) return false;
  for (EventIndex i = holder_.returned.event; i > holder_.called.event; --i) {
    const Event& event = record_.event(i);
    if (event.actor == 0 || !record_.same_process(event.actor, holder_.actor)) continue;
    if (event.is(Kind::wait_returned)) return !event.replicated();
    if (event.is(Kind::key_set)) break;
  }
  return false;
}

// Returns true if the holder's acquire updated the key of another process that has the same token.
// A reentrant lock does that: it finds "its" token in the key, and raises the hold count. A key of
// the holder's own process proves nothing, because there the token may be only a guess.
bool LostLock::reentered_foreign_key() const {
  for (const Event& command : record_.history.events) {
    const bool is_write_of_acquire = command.is(Kind::command_executed) &&
                                     command.grant == holder_.id &&
                                     command.call() == Call::acquire && command.changed_key();
    if (!is_write_of_acquire) continue;

    const StoredKey* key = record_.held_at(command.node, command.resource, holder_.returned.event);
    const bool is_foreign = key != nullptr && !record_.same_process(key->setter, holder_.actor);
    if (is_foreign && key->token == holder_.token) return true;
  }
  return false;
}

// Diagnoses the command at `index`, with which the holder's own process removed its key.
Diagnosis LostLock::own_removal(EventIndex index) const {
  const Event& removal = record_.event(index);
  HOLDFAST_CHECK(removal.is_command());
  Diagnosis deleted{Cause::deleted_by_owner, index, holder_.index, sending_call(record_, removal)};

  // A library may clean up after a failed renewal, even before it reports the loss.
  const bool gave_up = holder_.lost.happened() && removal.call() == Call::lease;
  const contract::Turn* const turn = find_turn(record_.contract_input, holder_);
  if (gave_up && turn != nullptr &&
      is_hindered(record_.contract_input, *turn, {holder_.returned.at, removal.at})) {
    return {.event = index, .excuse = Excuse::outage};
  }

  const StoredKey* const key = record_.changed_by(index);
  if (key != nullptr && removal.sent_at() < sent_at(record_.event(key->set.event))) {
    // A check that the client made before such a delete cannot have seen this later key.
    deleted.remedy =
        compares_nothing(command_behind(record_, index))
            ? info(Cause::deleted_by_non_owner).remedy
            : "Use a new token for each attempt, so that a late delete cannot match a later key.";
  } else if (removal.sent_at() == holder_.returned.at && !record_.renewal_at(holder_, removal.at)) {
    deleted.detail = "It sent the delete just as the protected code began.";
    deleted.remedy = "Wait until the protected code has finished, and release the lock only then.";
  } else if (deleted.call == LockCall::renewal && record_.renewal_at(holder_, removal.at)) {
    deleted.remedy = "Never delete the key in a renewal, not even after an error.";
  }
  // The key had not expired, so a watchdog that gives up does not explain its loss.
  const Diagnosis found = unless_excused(deleted, removal.at);
  return found.is(Excuse::watchdog_gives_up) && !holder_.lost.happened() ? deleted : found;
}

// Diagnoses a key that expired at the time `at`. The first of six cases that applies decides.
Diagnosis LostLock::expiry(const KeySpan& key, Nanos at) const {
  // 1. Another process had set the TTL.
  const Event& write = last_write(key, at);
  const bool has_sender = write.is_command() && write.actor != 0;
  if (has_sender && !record_.same_process(write.actor, holder_.actor)) {
    return diagnose_foreign_write(record_, key.opened);
  }

  // 2. The key lasted less than a lease, because a clock was wrong or the TTL was too short. A TTL
  // that is far too short is a mistake even if a later fault would have ended the lease.
  const contract::Run& calls = record_.contract_input;
  const Nanos shortfall = sent_at(write) + holder_.lease - at;
  if (shortfall > check::harmless_drift(holder_.lease) + check::kRounding) {
    const Excuse clock = wrong_clock(calls, at, shortfall / 2);
    if (clock != Excuse::none) return {.excuse = std::max(clock, data_loss(calls, {at, at}))};
    if (!has_sender || key.deadline > at + calls.slack) return unless_excused({}, at);
    const bool is_gross =
        shortfall > check::gross_shortfall(holder_.lease) && write.node == key.node;
    return unless_excused({.cause = Cause::short_ttl, .call = sending_call(record_, write)},
                          is_gross ? holder_.returned.at : at);
  }

  // 3. The acquire took over an earlier key, whose TTL went on running.
  if (has_sender && holder_.acquired && holder_.returned.at < at &&
      sent_at(write) < holder_.called.at) {
    return unless_excused({got_no_reply() ? Cause::granted_without_reply : Cause::reused_old_key,
                           holder_.returned.event},
                          at);
  }

  // 4. The key expired before the call that wrote it returned success. The lock could have noticed
  // that, unless its process was paused or its clock was slow.
  const std::optional<check::Renewal> renewal = record_.renewal_at(holder_, at);
  const bool was_renewed = renewal && renewal->succeeded;
  const bool wrote_in_renewal = was_renewed && renewal->called.at <= sent_at(write);
  const Nanos returned = wrote_in_renewal ? renewal->returned.at : holder_.returned.at;
  if (at <= returned && holder_.acquired) {
    const Excuse excuse = excuse_of(record_, holder_, returned);
    const bool was_running =
        record_.client_deadline(holder_.actor, at - holder_.lease, holder_.lease) <=
            at + check::kSchedulingDelay &&
        record_.running_from(holder_.actor, at, returned - at) == at;
    const bool is_only_late = Diagnosis{.excuse = excuse}.is_end_of_ttl();
    if (excuse != Excuse::none && !(was_running && is_only_late)) return {.excuse = excuse};
    return {.cause = Cause::unchecked_validity,
            .call = wrote_in_renewal ? LockCall::renewal : LockCall::acquire};
  }

  // 5. A renewal reported success without writing the key.
  if (was_renewed && !wrote_in_renewal && renewal->returned.at < at) {
    return unless_excused({Cause::false_renewal, renewal->returned.event}, at);
  }

  // 6. The whole TTL ran out. That is a mistake if the lock had promised more time, or a watchdog.
  const bool has_deadline = holder_.window_known && holder_.claim != history::Claim::until_lost;
  if (has_deadline && at < holder_.window.end) return unless_excused({Cause::wrong_deadline}, at);
  Diagnosis found = unless_excused({holder_.watchdog ? Cause::not_renewed : Cause::none}, at);
  const bool has_one_master = holder_.setup->nodes.size() == 1;
  return found.is(Excuse::failover) && has_one_master ? expiry_despite_failover(at) : found;
}

// Diagnoses a key that has survived a failover, and has lasted for its whole TTL until `at`.
Diagnosis LostLock::expiry_despite_failover(Nanos at) const {
  const Nanos written = at - holder_.lease;
  if (record_.running_from(holder_.actor, written, holder_.lease) > written) {
    return {.excuse = Excuse::pause};
  }
  if (!holder_.watchdog) return {.excuse = Excuse::long_work};

  // Any watchdog that goes on would have tried again within half a TTL.
  const std::optional<check::Renewal> last = record_.renewal_at(holder_, holder_.section.end);
  const bool has_stopped = holder_.records_requests && last && !last->succeeded &&
                           last->returned.at + holder_.lease / 2 < at && !holder_.lost.happened();
  if (!has_stopped) return {.excuse = Excuse::outage};
  return {.cause = Cause::not_renewed, .detail = "It sent none after one had failed."};
}

}  // namespace

Excuse excuse_of(const Record& record, const Grant& holder, Nanos at) {
  const contract::Turn* const turn = find_turn(record.contract_input, holder);
  if (turn == nullptr || !turn->acquire.ok) return Excuse::none;
  return why_unprotected(record.contract_input, *turn, std::max(at, turn->acquire.end));
}

std::optional<Diagnosis> diagnose_lost_lock(const Record& record, const Grant& holder, Nanos at) {
  return LostLock(record, holder).at(at);
}

Diagnosis diagnose_expiry(const Record& record, const Grant& holder, const KeySpan& key, Nanos at) {
  return LostLock(record, holder).expiry(key, at);
}

Nanos shortfall_of(const Record& record, const Grant& holder, const KeySpan& key, Nanos at) {
  return sent_at(LostLock(record, holder).last_write(key, at)) + holder.lease - at;
}

bool may_have_compared(const Record& record, EventIndex index) {
  const Event& write = record.event(index);
  const StoredKey* const key = record.changed_by(index);
  const EventIndex look = look_before(record, index);
  if (key != nullptr && look != kNoEvent && look > key->set.event) return true;

  // Only drivers have their messages in every run, and a cause must not depend on what was
  // recorded.
  if (!record.history.setup.drivers.empty()) {
    return !compares_nothing(command_behind(record, index));
  }
  return look == kNoEvent && !(write.is(Kind::key_set) && write.call() == Call::acquire);
}

Diagnosis diagnose_foreign_write(const Record& record, EventIndex index) {
  const Event& write = record.event(index);
  HOLDFAST_CHECK(write.is_command() && write.changes_key());
  const StoredKey* const victim = record.changed_by(index);
  const check::GrantIndex owner = victim == nullptr ? 0 : victim->grant;

  // With a wrong clock, a contender that compares timestamps can mistake a valid lease for an
  // expired one. `left` is a lower bound, because the lease began no earlier than its owner's call.
  if (write.call() == Call::acquire && victim != nullptr) {
    const Nanos left = record.grants[owner].called.at + record.grants[owner].lease - write.at;
    const contract::Run& calls = record.contract_input;
    const Excuse clock = wrong_clock(calls, write.at, std::max(left, check::kRounding));
    if (clock != Excuse::none && calls.compares_clocks) return {.event = index, .excuse = clock};

    // A lock may keep its expiry times in another key, and let contenders remove what has expired.
    const Grant& earlier = record.grants[owner];
    const Excuse over =
        earlier.acquired ? excuse_of(record, earlier, write.at) : Excuse::abandoned_key;
    const bool has_expired = owner != 0 && left <= check::kRounding && is_design_limit(over);
    if (has_expired && write.is(Kind::key_deleted)) return {.event = index, .excuse = over};
  }

  // If the writer uses the victim's token too, no comparison of tokens could have stopped it.
  const auto has_same_token = [&](const StoredKey& key) {
    return &key != victim && key.token == victim->token && key.set.event <= index &&
           key.setter != 0 && record.same_process(key.setter, write.actor) &&
           record.grants[key.grant].outer != record.grants[owner].outer;
  };
  if (victim != nullptr && victim->token != 0 && may_have_compared(record, index)) {
    const Grant& writer = record.grants[record.find(write.actor, write.grant)];
    const bool reported_it = writer.token == victim->token && writer.index != owner;
    if (reported_it || std::ranges::any_of(record.keys, has_same_token)) {
      return {Cause::shared_token, index, owner};
    }
  }

  Cause cause = Cause::extended_by_non_owner;
  if (write.is(Kind::key_set)) cause = Cause::overwritten_by_non_owner;
  if (write.is(Kind::key_deleted)) cause = Cause::deleted_by_non_owner;
  Diagnosis found{cause, index, owner, sending_call(record, write)};
  if (owner == 0 || !record.grants[owner].setup->is_shared()) return found;

  // A shared lock may hand out numbered slots. The mistake is then whatever made a slot look free.
  if (write.is(Kind::key_set) && found.call == LockCall::acquire) {
    return {.event = index, .grant = owner};
  }
  if (write.is(Kind::key_deleted)) {
    found.remedy = "Remove only the caller's own entry, or one whose lease has really ended.";
  }
  return found;
}

}  // namespace holdfast::report
