#include "reports/diagnose/blocking_keys.h"

#include <numeric>

#include "reports/check/contract/leases.h"
#include "reports/diagnose/lost_locks.h"
#include "reports/diagnose/messages.h"

namespace holdfast::report {
namespace {

using history::Call;

// Diagnoses a key that its owner's release changed without removing it, because it had
// been counted twice: by a failed acquire of the same client, or by a repeated command.
std::optional<Diagnosis> extra_count(const Record& record, const Grant& owner, const KeySpan& key) {
  // Ignore the commands from before the key was created. While the owner was still waiting, the
  // renewals of another caller in its process may have been attributed to its acquire.
  const auto is_stored = [&](const StoredKey& one) {
    return one.node == key.node && one.token == key.token && one.set.event <= key.opened &&
           one.removed.event > key.opened;
  };
  const auto stored = std::ranges::find_if(record.keys, is_stored);
  const Nanos created = stored == record.keys.end() ? 0 : stored->set.at;

  std::vector<EventIndex> attempts;
  bool counted_down = false;
  for (EventIndex i = owner.called.event; i < record.history.events.size(); ++i) {
    const Event& event = record.event(i);
    if (event.node != key.node || event.grant != owner.id || event.at < created) continue;
    if (event.is(Kind::key_deleted) && event.call() == Call::release) return std::nullopt;
    if (!event.is(Kind::command_executed) || !event.changed_key()) continue;
    if (event.call() == Call::acquire) attempts.push_back(i);
    counted_down = counted_down || event.call() == Call::release;
  }
  if (!counted_down) return std::nullopt;

  // A recent acquire of the same client may have raised the count before it timed out.
  const auto may_have_counted = [&](const Grant& other) {
    const bool was_cut_short = other.returned.happened() && !other.acquired &&
                               other.acquire_outcome != history::AcquireOutcome::taken;
    return was_cut_short && other.actor == owner.actor && other.lock == owner.lock &&
           other.returned.at + other.lease > owner.called.at &&
           other.called.before(owner.release_called);
  };
  if (std::ranges::any_of(record.all_grants(), may_have_counted)) {
    return Diagnosis{Cause::key_left_behind, kNoEvent, owner.index, LockCall::acquire};
  }
  if (attempts.size() < 2) return std::nullopt;
  return Diagnosis{Cause::acquire_ran_twice, attempts[1], owner.index};
}

// Returns true if the owner's acquire rewrote a key with its own token that a finished call had
// left, and its release then succeeded.
bool entered_leftover(const Record& record, const Grant& owner, const KeySpan& key) {
  const auto was_entered = [&](const StoredKey& old) {
    return old.node == key.node && old.lock == key.lock && old.token == key.token &&
           record.grants[old.grant].finished().before(owner.called) &&
           owner.called.before(old.removed) && old.removed.before(owner.returned) &&
           record.event(old.removed.event).is(Kind::key_set);
  };
  return owner.release_outcome == history::ReleaseOutcome::released &&
         std::ranges::any_of(record.keys, was_entered);
}

// Diagnoses a key without a TTL, or with one that is too long, perhaps by a wrong clock.
Diagnosis wrong_ttl(const Record& record, const KeySpan& key) {
  Diagnosis found{Cause::key_without_ttl, key.opened, key.grant};
  const Event& write = record.event(key.opened);
  if (write.is_command() && write.actor != 0) found.call = sending_call(record, write);
  if (key.deadline == history::kNoTtl) return found;

  found.excuse = wrong_clock(record.contract_input, key.from, key.ttl_excess / 2);
  found.cause = found.excuse == Excuse::none ? Cause::long_ttl : Cause::none;
  const Nanos lease = record.grants[key.grant].lease;
  if (std::abs((key.ttl_excess + lease) / 1000 - lease) <= check::lease_margin(lease)) {
    found.remedy = "Check the unit: EX and EXPIRE take seconds, PX and PEXPIRE milliseconds.";
  }
  return found;
}

// Returns the command that gave a permit its TTL, if that was an attempt of another process that
// was still refused at the time `at`. Otherwise returns kNoEvent. All permits in a key share its
// TTL, so the change itself names no client. The command follows it in the history.
EventIndex renewing_attempt(const Record& record, const KeySpan& key, Nanos at) {
  const Event& change = record.event(key.opened);
  if (!change.is(Kind::key_ttl_changed)) return kNoEvent;

  for (EventIndex i = key.opened, end = index_after(record, change.at); i < end; ++i) {
    const Event& command = record.event(i);
    if (!command.is(Kind::command_executed) || command.node != key.node) continue;
    if (command.actor == 0 || record.same_process(command.actor, key.setter)) break;
    const Grant& attempt = record.grants[record.find(command.actor, command.grant)];
    const bool is_refused = !attempt.acquired || attempt.returned.at > at;
    return command.call() == Call::acquire && is_refused ? i : kNoEvent;
  }
  return kNoEvent;
}

// Diagnoses a key that still existed at the time `at`, when its owner had no use for it.
Diagnosis leftover_key(const Record& record, const KeySpan& key, Nanos at) {
  const Grant& owner = record.grants[key.grant];
  const Event& write = record.event(key.opened);
  const bool is_command = write.is_command() && write.actor != 0;
  if (key.deadline == history::kNoTtl) return wrong_ttl(record, key);
  if (is_command && !record.same_process(write.actor, key.setter)) {
    return diagnose_foreign_write(record, key.opened);
  }
  if (const auto counted = extra_count(record, owner, key)) return *counted;

  // Without a watchdog, a write during a later acquire belongs to that call.
  const Nanos done = owner.finished().happened() ? owner.finished().at : record.end;
  if (is_command && !owner.watchdog && write.call() == Call::acquire && key.previous != 0 &&
      write.sent_at() >= done) {
    return {Cause::extended_by_non_owner, key.opened, key.grant, LockCall::acquire};
  }

  // A watchdog kept the key alive after its owner was done, or for an acquire that never returned.
  const bool is_renewal = is_command && (key.previous != 0 || owner.acquired);
  const bool is_never_granted = owner.watchdog && owner.time_of(owner.returned, record.end) >= at &&
                                write.at > owner.called.at + owner.lease;
  if (is_renewal && (is_never_granted || write.sent_at() > done + check::kBackgroundGrace)) {
    return {Cause::zombie_renewal, key.opened, key.grant};
  }

  // With a TTL of one lease, the key would have expired by now.
  const bool is_long = key.ttl_excess > check::largest_ttl_margin(owner.lease);
  if (is_long && at > key.from + owner.lease) return wrong_ttl(record, key);
  if (done > at) return {.grant = key.grant};

  // Two things excuse the key, unless the lock claims to clean up: a failover that undid the
  // release, and a cancelled acquire, whose commands may be sent during the client's next acquire.
  const bool is_of_lease = owner.acquired && key.token == owner.token;
  const auto was_cancelled = [&](const Grant& call) {
    return call.acquire_outcome == history::AcquireOutcome::cancelled &&
           call.returned.at + check::kBackgroundGrace >= owner.called.at;
  };
  const bool is_abandoned = was_cancelled(owner) ||
                            (!is_of_lease && was_cancelled(record.grants[owner.previous_of_actor]));
  if (!record.history.setup.claims_of(owner.actor).cleans_up) {
    const Excuse excuse =
        is_abandoned ? Excuse::abandoned_key : data_loss(record.contract_input, {at, at});
    if (excuse != Excuse::none) return {.grant = key.grant, .excuse = excuse};
  }

  Diagnosis found{Cause::key_left_behind, kNoEvent, key.grant,
                  is_of_lease ? LockCall::release : LockCall::acquire};
  if (is_of_lease && entered_leftover(record, owner, key)) {
    found.remedy =
        "The acquire re-entered a hold that an earlier call had left in the key. Give every "
        "acquire its own owner id, or let the client count the holds.";
  }
  return found;
}

}  // namespace

Diagnosis diagnose_leak(const Record& record, const Grant& owner, const check::Finding& finding) {
  const auto key = std::ranges::find_if(record.key_spans, [&](const KeySpan& span) {
    return span.grant == owner.index && span.node == finding.node &&
           span.from == finding.first.begin && span.to == finding.first.end;
  });
  if (key == record.key_spans.end()) return {Cause::key_left_behind, kNoEvent, owner.index};
  if (finding.seen == Cause::long_ttl) return wrong_ttl(record, *key);
  return leftover_key(record, *key, finding.overlap.begin);
}

Diagnosis diagnose_blocked_waiter(const Record& record, const Grant& waiter,
                                  const check::Finding& finding) {
  check::Interval time = finding.overlap;
  if (!record.history.setup.evidence.server_keys) return {.grant = waiter.index};

  // Look at the keys shortly before the end of the wait, because a waiter that polls may not yet
  // have noticed a later removal.
  const Nanos pause = check::longest_pause_of_waiter(waiter.setup->ttl, waiter.setup->poll);
  time.end = std::max(std::midpoint(time.begin, time.end), time.end - pause);
  const EventIndex end = index_after(record, time.end);
  std::size_t open_masters = waiter.setup->nodes.size();
  const StoredKey* oldest = nullptr;
  for (const NodeId node : record.masters(*waiter.setup, end)) {
    const std::vector<const StoredKey*> keys = record.keys_at(node, waiter.resource, end);
    if (keys.size() >= waiter.setup->permits) --open_masters;
    for (const StoredKey* const key : keys) {
      // Skip a key that its holder still uses. Also skip one that appeared in the second half of
      // the wait, because it cannot explain the first half.
      const Grant& owner = record.grants[key->grant];
      const bool is_in_use = owner.section.end >= time.end && key->set.at <= owner.returned.at &&
                             owner.returned.at < time.end;
      if (key->grant == 0 || is_in_use || key->set.at > std::midpoint(time.begin, time.end)) {
        continue;
      }

      // A key without a TTL may be a counter. If it appeared during the wait, it did not cause the
      // wait.
      if (key->set.at > time.begin + record.contract_input.transit &&
          record.deadline_before(*key, end).deadline == history::kNoTtl) {
        continue;
      }
      if (oldest == nullptr || key->set.before(oldest->set)) oldest = key;
    }
  }
  if (oldest == nullptr || open_masters >= waiter.setup->quorum) return {.grant = waiter.index};

  // A holder that had lost its key wrote it again during its lease.
  const Event& creation = record.event(oldest->set.event);
  if (creation.is_command() && creation.call() == Call::lease &&
      record.grants[oldest->grant].section.end >= time.end) {
    if (record.changed_by(oldest->set.event) != nullptr) {
      return diagnose_foreign_write(record, oldest->set.event);
    }
    return {Cause::renewal_recreates_key, oldest->set.event, oldest->grant};
  }

  const KeySpan& key = record.deadline_before(*oldest, end);
  Diagnosis found = leftover_key(record, key, time.end);

  // A correct semaphore may renew its key in a refused attempt, if it removes old permits in
  // another way. So blame that renewal only for a wait that nothing else explains or excuses.
  const bool is_unexplained =
      found.is(Cause::none) && found.excuse == Excuse::none && finding.excuse == Excuse::none;
  const EventIndex attempt = is_unexplained ? renewing_attempt(record, key, time.end) : kNoEvent;
  if (attempt == kNoEvent) return found;
  found = {Cause::extended_by_non_owner, attempt, key.grant, LockCall::acquire};
  found.remedy =
      "Give each permit its own expiry time, and do not renew the key in a refused attempt.";
  return found;
}

}  // namespace holdfast::report
