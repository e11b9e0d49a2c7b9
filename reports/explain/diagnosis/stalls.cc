#include "reports/explain/diagnosis/stalls.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "reports/explain/diagnosis/clocks.h"
#include "reports/explain/diagnosis/lost_locks.h"

namespace holdfast::report {
namespace {

using check::Interval;
using check::Rule;
using check::Witness;
using history::Call;
using history::Event;
using history::Kind;
using history::Nanos;

constexpr std::string_view kDecideByMajority =
    "Count an error or a timeout of one server as a refusal, and decide by the majority.";
constexpr std::string_view kExpireQueueEntries =
    "Let a waiter's queue entry and other bookkeeping expire within a TTL.";

const Grant& first_grant(const Record& record, const Witness& witness) {
  const Grant* const grant = record.grant(witness.first_grant);
  HOLDFAST_CHECK(grant != nullptr);
  return *grant;
}

// -- Leftover keys

// Diagnoses a key that its owner's release changed without removing it, because it had
// been counted twice: by a failed acquire of the same client, or by a repeated command.
std::optional<Diagnosis> extra_count(const Record& record, const Grant& owner, const KeySpan& key) {
  // Until the key exists, a waiter's acquire may be credited with the renewals of another caller.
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

// Diagnoses a key that its owner gave too long a TTL, perhaps by a wrong clock.
Diagnosis long_ttl(const Record& record, const KeySpan& key) {
  const Event& write = record.event(key.opened);
  const Nanos gap = key.ttl_excess - check::largest_ttl_margin(record.grants[key.grant].lease);
  Diagnosis found = blame_timestamps(record, Clocks::of_clients_and_servers, key.from, gap)
                        .value_or(Diagnosis{Cause::long_ttl});
  found.event = key.opened;
  found.grant = key.grant;
  if (write.is_command()) found.call = call_behind(record, write);
  return found;
}

// Diagnoses a key that still existed when its owner was done with it, or gone.
Diagnosis leftover_key(const Record& record, const check::CheckResult& result, const KeySpan& key) {
  const Grant& owner = record.grants[key.grant];
  const Event& write = record.event(key.opened);
  if (key.deadline == history::kNoTtl) {
    Diagnosis no_ttl{Cause::key_without_ttl, key.opened, key.grant};
    if (write.is_command() && write.actor != 0) no_ttl.call = call_behind(record, write);
    return no_ttl;
  }

  const bool is_foreign = write.is(Kind::key_ttl_changed) && write.actor != 0 &&
                          !record.same_process(write.actor, key.setter);
  if (is_foreign) return diagnose_foreign_write(record, key.opened);
  if (const auto counted = extra_count(record, owner, key)) return *counted;
  const auto& zombies = result[check::Invariant::zombie_renewal].witnesses;
  if (std::ranges::count(zombies, owner.id, &Witness::first_grant) > 0) {
    return {Cause::zombie_renewal, key.opened, key.grant};
  }

  // A failover can undo a release. A reentrant lock then counts the old hold, too.
  const auto was_revived = [&](const StoredKey& old) {
    return old.node == key.node && old.token == key.token && old.grant != key.grant &&
           record.event(old.set.event).actor == 0 && old.removed.at >= owner.called.at &&
           old.set.at < owner.called.at;
  };
  if (std::ranges::any_of(record.keys, was_revived)) return {Cause::failover, kNoEvent, key.grant};

  // The commands of a cancelled acquire may be sent during the client's next one.
  const bool is_of_lease = owner.acquired && key.token == owner.token;
  const auto was_cancelled = [&](const Grant& call) {
    return call.acquire_outcome == history::AcquireOutcome::cancelled &&
           call.returned.at + check::kBackgroundGrace >= owner.called.at;
  };
  const bool is_abandoned =
      !record.history.setup.claims_of(owner.actor).cleans_up &&
      (was_cancelled(owner) ||
       (!is_of_lease && was_cancelled(record.grants[owner.previous_of_actor])));
  return {is_abandoned ? Cause::abandoned_key : Cause::key_left_behind, kNoEvent, key.grant,
          is_of_lease ? LockCall::release : LockCall::acquire};
}

// -- Waiters

// Returns the times at which the waiter's commands on the lock ran during `time`.
std::vector<Nanos> attempts_of(const Record& record, const Grant& waiter, Interval time) {
  std::vector<Nanos> times;
  for (const Event& event : record.history.events) {
    const bool is_attempt = event.is(Kind::command_executed) && event.grant == waiter.id;
    if (is_attempt && event.at >= time.begin && event.at <= time.end) times.push_back(event.at);
  }
  return times;
}

// Returns true if the lock has several masters, and the waiter's path to one of them was disturbed.
bool lacks_a_server(const Record& record, const Grant& waiter, Interval time) {
  const auto is_disturbed = [&](history::NodeId node) {
    return record.calm.path_disturbed_until(waiter.actor, node, time.end) > time.begin;
  };
  return waiter.setup->nodes.size() > 1 && std::ranges::any_of(waiter.setup->nodes, is_disturbed);
}

// Returns true if the waiter sent nothing for half of `time` or of its lease, as it does when it
// waits for the reply of a silent server.
bool fell_silent(const Record& record, const Grant& waiter, Interval time) {
  Nanos longest = 0, last = time.begin;
  for (const Nanos attempt : attempts_of(record, waiter, time)) {
    longest = std::max(longest, attempt - std::exchange(last, attempt));
  }
  longest = std::max(longest, time.end - last);
  return longest > std::max({check::certain_lease(std::min(waiter.lease, time.end - time.begin)),
                             waiter.setup->poll + check::kSchedulingDelay});
}

// Returns the waiter's last request by `at` that got a reply, or null.
const history::Message* last_answered(const Record& record, const Grant& waiter, Nanos at) {
  for (const history::Message& request : record.history.messages | std::views::reverse) {
    const bool is_own = !request.is_reply && request.client != 0 &&
                        record.same_process(request.client, waiter.actor);
    const bool is_in_time = request.sent >= waiter.called.at && request.sent < at;
    if (is_own && is_in_time && !request.reply.empty()) return &request;
  }
  return nullptr;
}

// Diagnoses a waiter that no key kept out. The remedy follows from what it did during the stall.
Diagnosis idle_waiter(const Record& record, const Grant& waiter, Interval stall) {
  Diagnosis stalled{.cause = Cause::stalled_waiter, .grant = waiter.index};
  const history::Message* const request = last_answered(record, waiter, stall.end);
  if (request != nullptr && request->failed && request->sent >= stall.begin) {
    stalled.remedy = "Repair what this error reports, such as a missing script, and try again.";
  } else if (!fell_silent(record, waiter, stall)) {
    stalled.remedy = kExpireQueueEntries;
  }

  // A waiter has recovered if it got the lock by itself: not with the last attempt of its wait, and
  // not because another client's call woke it or cleared the way.
  const auto is_others_call = [&](const Grant& other) {
    const auto is_during = [&](const check::Moment& moment) {
      return moment.happened() && moment.at >= stall.begin && moment.before(waiter.returned);
    };
    return other.index != waiter.index && (is_during(other.called) || is_during(other.finished()));
  };
  const Nanos took = waiter.returned.at - waiter.called.at;
  const bool has_recovered = waiter.acquired && std::abs(waiter.wait - took) > waiter.setup->poll &&
                             std::ranges::none_of(record.all_grants(), is_others_call);
  const Nanos healed = record.calm.recovered_at(stall.begin);
  if (!has_recovered || healed == INT64_MIN) return stalled;

  const Nanos since = std::max(std::min(waiter.called.at, stall.begin),
                               record.calm.disturbed_until(waiter.actor, stall.begin));
  return {.cause = Cause::slow_recovery,
          .grant = waiter.index,
          .detail = fmt::format("It recovers after {}.", span(waiter.returned.at - since))};
}

// Returns true if `write` may come from a watchdog. A command counts for whichever call is in
// progress in its process, although it may continue the work of another caller that has given up.
bool may_be_background(const Record& record, const StoredKey& key, const Event& write) {
  const auto gave_up = [&](const Grant& call) {
    return call.actor != write.actor && record.same_process(call.actor, write.actor) &&
           !call.acquired && call.called.at <= key.set.at && call.returned.happened() &&
           call.returned.at <= write.at;
  };
  return write.actor != 0 &&
         (write.call() == Call::background || std::ranges::any_of(record.all_grants(), gave_up));
}

// Diagnoses a stall by the keys that were in the way, or returns nullopt if none was.
std::optional<Diagnosis> blocking_keys(const Record& record, const check::CheckResult& result,
                                       const Grant& waiter, Interval stall) {
  std::set<history::ActorId> contenders;
  bool own_key_stayed = false;
  Nanos free_since = stall.begin;
  for (const StoredKey& key : record.keys) {
    if (key.lock != waiter.lock || key.removed.at <= stall.begin) continue;
    if (key.set.at >= stall.end) break;

    // One key that blocks for longer than a lease is the cause by itself.
    const Nanos blocked = std::min(key.removed.at, stall.end) - std::max(key.set.at, stall.begin);
    const KeySpan& last = record.deadline_before(key, index_after(record, stall.end - 1));
    const bool outlasts_stall = key.removed.at >= stall.end && key.grant != 0;
    const bool is_in_use = record.grants[key.grant].section.end >= stall.end;
    if (outlasts_stall && !is_in_use && last.exceeds_lease) return long_ttl(record, last);
    if (outlasts_stall && !is_in_use && (!record.has_ttl(key) || blocked > waiter.lease)) {
      Diagnosis leftover = leftover_key(record, result, last);
      if (leftover.cause != Cause::key_left_behind) return leftover;

      const Event& write = record.event(last.opened);
      if (write.is(Kind::key_ttl_changed) && may_be_background(record, key, write)) {
        return Diagnosis{Cause::zombie_renewal, last.opened, last.grant};
      }
    }

    if (key.set.at < stall.begin) continue;
    contenders.insert(key.setter);
    free_since = std::max(free_since, key.removed.at);
    own_key_stayed |= key.setter == waiter.actor && blocked > check::certain_lease(waiter.lease);
  }

  // The waiter's own keys do not explain why it then left the lock free for a whole lease.
  if (contenders.size() == 1 && own_key_stayed && stall.end - free_since < waiter.lease) {
    return Diagnosis{Cause::key_left_behind, kNoEvent, waiter.index, LockCall::acquire};
  }
  if (waiter.setup->nodes.size() == 1 || contenders.size() <= 1) return std::nullopt;

  // No lock can resolve split votes if an attempt may take longer than the delay between two.
  if (waiter.setup->poll < check::longest_attempt(*waiter.setup))
    return Diagnosis{Cause::split_vote};
  return Diagnosis{.cause = Cause::stalled_waiter, .remedy = info(Cause::split_vote).remedy};
}

std::optional<Diagnosis> stalling_clock(const Record& record, Interval stall) {
  return blame_timestamps(record, Clocks::of_clients_and_servers, stall.end,
                          check::unexplained_part(stall.end - stall.begin));
}

}  // namespace

Diagnosis diagnose_leak(const Record& record, const check::CheckResult& result,
                        const Witness& witness) {
  const Grant& owner = first_grant(record, witness);
  const auto key = std::ranges::find_if(record.key_spans, [&](const KeySpan& span) {
    return span.grant == owner.index && span.node == witness.node &&
           span.from == witness.first.begin && span.to == witness.first.end;
  });
  if (key == record.key_spans.end()) return {Cause::key_left_behind, kNoEvent, owner.index};

  if (witness.rule == Rule::long_ttl) return long_ttl(record, *key);
  if (witness.rule != Rule::no_cleanup) return leftover_key(record, result, *key);

  Diagnosis left{Cause::no_cleanup, kNoEvent, owner.index};
  const Event& write = record.event(key->opened);
  if (write.is_command() && write.sent_at() > owner.finished().at) {
    left.remedy =
        "Do not let the Redis client send or repeat a command after its caller has given up.";
  }
  return left;
}

Diagnosis diagnose_progress(const Record& record, const check::CheckResult& result,
                            const Witness& witness) {
  const Grant& waiter = first_grant(record, witness);
  const bool has_failed = witness.rule == Rule::failed_acquire;
  const Interval time = has_failed ? witness.first : witness.overlap;
  Diagnosis stuck{.cause = has_failed ? Cause::gives_up_early : Cause::stalled_waiter,
                  .grant = waiter.index};

  if (!has_failed && !has_fast_network(record, waiter)) return {Cause::slow_network};
  if (lacks_a_server(record, waiter, time)) {
    // A library that waits for every server is only as fast as its timeout for a silent one.
    if (fell_silent(record, waiter, time)) return {Cause::no_timeout, kNoEvent, waiter.index};
    stuck.remedy = kDecideByMajority;
    const auto blocked = has_failed ? std::nullopt : blocking_keys(record, result, waiter, time);
    return blocked && blocked->cause != Cause::key_left_behind ? *blocked : stuck;
  }
  if (has_failed) return stuck;

  if (const auto clock = stalling_clock(record, time)) return *clock;
  return blocking_keys(record, result, waiter, time).value_or(idle_waiter(record, waiter, time));
}

Diagnosis diagnose_handover(const Record& record, const Witness& witness) {
  const Grant& waiter = first_grant(record, witness);
  if (witness.rule == Rule::own_key) return {Cause::blocked_by_own_key, kNoEvent, waiter.index};

  Diagnosis slow{.cause = Cause::slow_handover, .grant = waiter.index};
  if (witness.rule == Rule::refused) slow.remedy = kExpireQueueEntries;
  return stalling_clock(record, witness.overlap).value_or(slow);
}

// A library may count retries instead of time, and may wait for a server without a timeout.
Diagnosis diagnose_bounded_calls(const Record& record, const Witness& witness) {
  const Grant& caller = first_grant(record, witness);
  const history::Setup& setup = record.history.setup;
  const Interval until_due{witness.first.begin, witness.overlap.begin};
  const bool was_hindered = check::slowest_request(setup) > caller.setup->poll ||
                            !record.calm.is_settled(caller.actor, *caller.setup, until_due);
  const bool is_weakness = was_hindered && !setup.claims_of(caller.actor).bounds_calls;

  Diagnosis slow{is_weakness ? Cause::no_timeout : Cause::unbounded_call};
  const Nanos late = witness.overlap.end - witness.overlap.begin;
  const auto clock = blame_elapsed_time(record, {witness.first, caller.actor}, late);
  if (clock && !caller.tracks_lease()) slow = *clock;

  slow.grant = caller.index;
  if (witness.first.begin > caller.called.at) slow.call = LockCall::renewal;
  if (std::ranges::count(witness.events, caller.release_called.event) > 0) {
    slow.call = LockCall::release;
  }
  return slow;
}

}  // namespace holdfast::report
