#include "scenarios/src/analysis/lost_locks.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <vector>

namespace holdfast::analysis {

using check::EventIndex;
using check::Grant;
using check::Interval;
using check::KeySpan;
using check::kNoEvent;
using history::Call;
using history::Event;
using history::Kind;
using history::Nanos;

namespace {

// Returns the last change that `matches` and that was in effect during `time`, or null.
const Event* find_clock_fault(const report::Record& record, Interval time, const auto& matches) {
  const Event* found = nullptr;
  for (const EventIndex index : record.disruptions) {
    const Event& event = record.event(index);
    if (event.at > time.end) break;
    if (!event.changes_clock() || event.clock_change() == 0 || !matches(event)) continue;

    Nanos end = event.at;
    if (event.is(Kind::clock_rate)) {
      const EventIndex next = record.next({Kind::clock_rate, event.actor, event.node}, index);
      end = next == kNoEvent ? record.end : record.event(next).at;
    }
    // A drift can explain what a step can, and is the milder cause.
    const bool has_drift = found != nullptr && found->is(Kind::clock_rate);
    if (end >= time.begin && !has_drift) found = &event;
  }
  return found;
}

bool was_paused(const report::Record& record, const Grant& grant, Interval time) {
  return record.pauses.overlaps(grant.actor, time, check::OverlapIndex::kNoOwner);
}

bool reached_max_hold(const report::Record& record, const Grant& grant) {
  return grant.lost.happened() &&
         record.event(grant.lost.event).loss_reason() == history::LossReason::max_hold;
}

}  // namespace

// -- Faults

std::optional<Cause> LostLocks::client_clock(history::ActorId client, Interval time) const {
  const Event* const fault = find_clock_fault(record, time, [&](const Event& event) {
    if (event.actor == 0 || (client != 0 && event.actor != client)) return false;
    return event.is(Kind::clock_rate) ||
           !record.history.setup.claims_of(event.actor).survives_clock_steps;
  });
  if (fault == nullptr) return std::nullopt;
  return fault->is(Kind::clock_rate) ? Cause::client_clock : Cause::wall_clock;
}

std::optional<Cause> LostLocks::server_clock(Interval time) const {
  const auto on_server = [this](const Event& event) {
    return event.node != 0 && !is_sentinel(scenario_, record.history.nodes[event.node]);
  };
  if (find_clock_fault(record, time, on_server) == nullptr) return std::nullopt;
  return Cause::server_clock;
}

std::optional<Cause> LostLocks::wrong_clock(history::ActorId client, Nanos at, Nanos least,
                                            Nanos since) const {
  // Add up the steps and the drift of each clock, in floating point because they may be huge. A
  // correction does not cancel an error, because keys may have been written in between.
  struct Error {
    double steps = 0, drift = 0;
  };
  std::map<std::pair<history::ActorId, history::NodeId>, Error> errors;
  for (const EventIndex index : record.disruptions) {
    const Event& event = record.event(index);
    if (event.at > at || !event.changes_clock()) continue;
    const auto change = std::abs(static_cast<double>(event.clock_change()));
    Error& error = errors[{event.actor, event.node}];
    if (event.is(Kind::clock_stepped)) {
      if (event.at >= since) error.steps += change;
      continue;
    }
    const EventIndex next = record.next({Kind::clock_rate, event.actor, event.node}, index);
    const Nanos end = next == kNoEvent ? at : std::min(at, record.event(next).at);
    error.drift +=
        change * static_cast<double>(std::max<Nanos>(0, end - std::max(event.at, since))) / 1e6;
  }

  std::optional<Cause> found;
  const auto is_enough = [least](double error) { return error >= static_cast<double>(least); };
  for (const auto& [clock, error] : errors) {
    const auto [actor, node] = clock;
    if (node != 0 && is_sentinel(scenario_, record.history.nodes[node])) continue;
    if (node != 0 && is_enough(error.steps + error.drift)) return Cause::server_clock;

    const bool is_involved =
        client != 0 ? actor == client
                    : std::ranges::count(record.all_grants(), actor, &Grant::actor) > 0;
    if (actor == 0 || !is_involved) continue;
    if (is_enough(error.drift)) found = Cause::client_clock;
    const bool minds_steps = !record.history.setup.claims_of(actor).survives_clock_steps;
    if (!found && minds_steps && is_enough(error.steps)) found = Cause::wall_clock;
  }
  return found;
}

bool LostLocks::has_fast_network(const Grant& grant) const {
  // Connecting and running an uncached script takes eight one-way delays.
  const Nanos slowest = (2 * scenario_.latency.p99 - scenario_.latency.median).count();
  const auto fell_short = [](const Event& e) {
    return e.is(Kind::wait_returned) && !e.replicated();
  };
  return 2 * slowest < grant.setup->request_timeout && 8 * slowest < grant.lease / 2 &&
         (!scenario_.replication_lag || std::ranges::none_of(record.history.events, fell_short));
}

std::optional<Cause> LostLocks::lost_data(Interval time) const {
  const auto& events = record.history.events;
  const auto first = std::ranges::lower_bound(events, time.begin, {}, &Event::at);
  for (const Event& event : std::ranges::subrange(first, events.end())) {
    if (event.at > time.end) break;
    if (event.is(Kind::node_promoted, Kind::node_demoted, Kind::master_changed)) {
      return Cause::failover;
    }

    if (event.is(Kind::node_started) && event.incarnation() > 1) {
      const auto* const server = find_server(scenario_, record.history.nodes[event.node]);
      if (server != nullptr && server != &scenario_.guarded_server) return Cause::restart;
    }

    // The history has no events for other keys than the lock's, such as a fencing counter.
    if (event.is(Kind::fault_fired)) {
      const auto& fault = scenario_.faults[static_cast<std::size_t>(event.fault_number() - 1)];
      if (fault.is<model::Evict, model::Flush>()) return Cause::eviction;
    }
  }
  return std::nullopt;
}

// -- What the lock promises

bool LostLocks::has_watchdog(const Grant& holder) const {
  const model::DriverSpec* const driver =
      driver_of(scenario_, scenario_.clients[holder.actor - 1U]);
  return driver != nullptr ? driver->watchdog.value_or(holder.setup->watchdog)
                           : holder.setup->watchdog;
}

bool LostLocks::states_validity(const Grant& holder) const {
  return holder.window_known && record.history.setup.claims_of(holder.actor).signals_loss;
}

// -- The holder's keys

// Callers in one process may share a token. A key of one that holds the lock at the same time or
// later is not this holder's, but the key of an earlier one may have been passed on.
bool LostLocks::belongs_to(const KeySpan& key, const Grant& holder) const {
  const Grant& writer = record.grants[key.grant];
  if (!record.backs(key, holder.index)) return false;
  if (writer.outer != holder.index) return writer.section.end <= holder.returned.at;

  // In a shared lock, an unanswered attempt can leave a second member beside the one that won.
  const auto has_winning_token = [&](const KeySpan& other) { return other.token == holder.token; };
  return !holder.setup->is_shared() || holder.token == 0 || has_winning_token(key) ||
         std::ranges::none_of(record.key_spans, has_winning_token);
}

// Returns the state of each address at `at`, those that backed the holder longest first.
std::vector<LostLocks::Loss> LostLocks::losses(const Grant& holder, Nanos at) const {
  std::vector<Loss> cells(holder.setup->nodes.size());
  check::CellKeys visible;
  visible.reset(record.cells());

  for (const check::CellChange& change : record.of_lock[holder.lock].changes) {
    if (change.at > at) break;
    visible.apply(change);
    Loss& cell = cells[change.cell - record.first_cell(holder.lock)];
    if (cell.event == kNoEvent) cell.event = change.event;
    for (const check::KeySpanIndex span : visible.in(change.cell)) {
      if (belongs_to(record.key_spans[span], holder)) cell = {kNoEvent, span};
    }
  }

  std::ranges::sort(cells, std::greater(), &Loss::event);
  return cells;
}

// Returns the last command by `at` that wrote the lost key, on its node or a master before it.
const Event& LostLocks::last_write(const Grant& holder, const Loss& loss, Nanos at) const {
  const KeySpan& lost = record.key_spans[loss.span];
  for (const KeySpan& key : record.key_spans | std::views::drop(1) | std::views::reverse) {
    const Event& write = record.event(key.opened);
    const bool same_address = holder.setup->nodes.size() == 1 ||
                              record.address_of(key.node) == record.address_of(lost.node);
    if (key.from <= at && key.lock == holder.lock && same_address && write.is_command() &&
        write.actor != 0 && belongs_to(key, holder)) {
      return write;
    }
  }
  return record.event(lost.opened);
}

bool LostLocks::wrote_to_replaced_master(const Grant& holder, Nanos at) const {
  const auto is_promotion = [&](EventIndex index) {
    return record.event(index).at <= at &&
           record.event(index).is(Kind::node_promoted, Kind::master_changed, Kind::slot_moved);
  };
  const auto is_hidden = [&](const KeySpan& key) {
    return key.grant == holder.index && !key.visible && key.from <= at &&
           record.event(key.opened).actor != 0;
  };
  return std::ranges::any_of(record.disruptions, is_promotion) &&
         std::ranges::any_of(record.key_spans, is_hidden);
}

// -- Causes

std::optional<Cause> LostLocks::cause_at(const Grant& holder, Nanos at) const {
  if (!record.history.setup.evidence.server_keys) return without_keys(holder, at);

  const std::vector<Loss> cells = losses(holder, at);
  const auto decisive = cells.begin() + holder.setup->quorum - 1;
  if (decisive->event == kNoEvent) {
    // A member of a shared lock stays in its key after its timestamp has passed.
    const Event& write = last_write(holder, *decisive, at);
    const Nanos end = (write.is_command() ? write.sent_at() : write.at) + holder.lease;
    if (!holder.setup->is_shared() || end > at) return std::nullopt;
    return expiry(holder, *decisive, end);
  }
  if (wrote_to_replaced_master(holder, at)) return failover(holder);

  // The keys of failed attempts look like votes, so the decisive loss may be an earlier one.
  Cause cause = cause_of(holder, *decisive);
  for (const Loss& earlier : std::ranges::subrange(decisive + 1, cells.end())) {
    if (earlier.event < holder.called.event) break;
    const Cause other = cause_of(holder, earlier);
    if (label_of(other) > label_of(cause)) cause = other;
  }
  return cause;
}

Cause LostLocks::cause_of(const Grant& holder, const Loss& loss) const {
  const Event& event = record.event(loss.event);
  const bool was_released = event.is_command() && loss.event < holder.called.event;
  if (loss.event == 0 || was_released) {
    // A key whose absolute deadline has passed is never stored.
    return wrong_clock(holder.actor, holder.returned.at, holder.lease / 2)
        .value_or(Cause::granted_without_quorum);
  }

  if (event.is(Kind::key_expired)) return expiry(holder, loss, event.at);

  // A key that expires while its server is down disappears only when that restarts.
  const Nanos deadline = record.key_spans[loss.span].deadline;
  const bool has_expired = deadline >= 0 && deadline <= event.at;
  if (event.is(Kind::node_started)) {
    return has_expired ? expiry(holder, loss, deadline) : Cause::restart;
  }
  if (event.is(Kind::key_dropped)) {
    using enum history::DropCause;
    if (event.drop_cause() == restart) return Cause::restart;
    if (event.drop_cause() != resync && event.drop_cause() != failover) return Cause::eviction;
  }
  if (!event.is_command() || event.actor == 0) return failover(holder);

  const check::GrantIndex writer = record.find(event.actor, event.grant);
  const bool is_own = record.same_process(event.actor, holder.actor) &&
                      (writer == 0 || record.grants[writer].actor == holder.actor);
  return is_own ? own_removal(holder, loss.event) : foreign_write(loss.event);
}

// Blames the lock if the last WAIT of its acquire fell short.
Cause LostLocks::failover(const Grant& holder) const {
  if (holder.tracks_lease() || holder.setup->nodes.size() > 1) return Cause::failover;
  for (EventIndex i = holder.returned.event; i > holder.called.event; --i) {
    const Event& event = record.event(i);
    if (event.actor == 0 || !record.same_process(event.actor, holder.actor)) continue;
    if (event.is(Kind::wait_returned) && !event.replicated()) return Cause::wait_ignored;
    if (event.is(Kind::wait_returned, Kind::key_set)) break;
  }
  return Cause::failover;
}

Cause LostLocks::foreign_write(EventIndex index) const {
  const Event& write = record.event(index);
  const check::StoredKey* const victim = record.changed_by(index);

  // A contender that compares timestamps takes a valid lease for an expired one.
  if (write.call() == Call::acquire && victim != nullptr) {
    for (const history::ActorId client : {write.actor, victim->setter}) {
      if (client != 0 && record.history.setup.claims_of(client).survives_clock_steps) continue;
      if (const auto cause = client_clock(client, {0, write.at})) return *cause;
    }
  }

  const auto has_same_token = [&](const check::StoredKey& key) {
    return &key != victim && key.token == victim->token && key.set.event <= index &&
           key.setter != 0 && record.same_process(key.setter, write.actor) &&
           record.grants[key.grant].outer != record.grants[victim->grant].outer;
  };
  if (victim != nullptr && victim->token != 0) {
    const Grant& writer = record.grants[record.find(write.actor, write.grant)];
    const bool reported_it = writer.token == victim->token && writer.index != victim->grant;
    if (reported_it || std::ranges::any_of(record.keys, has_same_token)) return Cause::shared_token;
  }
  if (write.is(Kind::key_set)) return Cause::overwritten_by_non_owner;
  return write.is(Kind::key_deleted) ? Cause::deleted_by_non_owner : Cause::extended_by_non_owner;
}

Cause LostLocks::own_removal(const Grant& holder, EventIndex index) const {
  const Event& removal = record.event(index);

  // A nested acquire may create a key that was lost, and its release then deletes it.
  const check::StoredKey* const key = record.changed_by(index);
  if (key != nullptr && key->set.at > holder.returned.at) {
    if (const auto earlier = cause_at(holder, key->set.at - 1)) return *earlier;
  }

  // A library may clean up after a failed renewal, even before it reports the loss.
  const bool had_ended = holder.window_end != kNoEvent && holder.window.end <= removal.at &&
                         !record.event(holder.window_end).is(Kind::release_called);
  const bool is_cleanup = removal.call() == Call::lease && holder.lost.happened() &&
                          !calm.is_calm(holder.actor, {holder.returned.at, removal.at});
  if (!had_ended && !is_cleanup) return Cause::deleted_by_owner;
  return missing_renewal(holder, {holder.confirmed_at(), removal.at});
}

Cause LostLocks::expiry(const Grant& holder, const Loss& loss, Nanos at) const {
  const KeySpan& key = record.key_spans[loss.span];
  const Event& write = last_write(holder, loss, at);
  const Event& opened = record.event(key.opened);
  if (opened.is_command() && opened.actor != 0 &&
      !record.same_process(opened.actor, holder.actor)) {
    return foreign_write(key.opened);
  }

  // A holder without a deadline has not counted on the last 2 % of its TTL, which ordinary drift
  // can take. A TTL that is rounded to whole seconds can lack more, so only a quarter is a bug.
  const Nanos sent = write.is_command() ? write.sent_at() : write.at;
  const Nanos early = sent + holder.lease - at;
  const bool has_deadline = holder.window_known && holder.claim != history::Claim::until_lost;
  const bool before_deadline = has_deadline && at < holder.window.end && at >= holder.returned.at;
  if (early > (before_deadline ? 0 : holder.lease / 50)) {
    if (wrong_clock(0, at, early / 4, write.at) == Cause::server_clock) return Cause::server_clock;
    if (write.node != key.node) return failover(holder);
    if (lost_data({write.at, at}) == Cause::restart) return Cause::restart;
    if (const auto cause = wrong_clock(0, at, early / 4)) return *cause;
    if (early > holder.lease / 4) return Cause::short_ttl;
  }

  if (at <= holder.returned.at) return late_grant(holder, at);
  return before_deadline ? late_deadline(holder, at) : missing_renewal(holder, {write.at, at});
}

Cause LostLocks::late_grant(const Grant& holder, Nanos expired) const {
  const Interval call{holder.called.at, holder.returned.at};
  // The lock cannot notice a pause that follows its last look at the clock.
  const bool ran_out_in_pause =
      record.client_deadline(holder.actor, expired - holder.lease, holder.lease) > call.end;
  if (was_paused(record, holder, {ran_out_in_pause ? call.begin : expired - 1, call.end + 1})) {
    return Cause::pause;
  }
  if (!states_validity(holder)) return Cause::unchecked_validity;
  return client_clock(holder.actor, call).value_or(Cause::granted_after_expiry);
}

Cause LostLocks::late_deadline(const Grant& holder, Nanos at) const {
  const Interval lease{holder.called.at, at};
  if (const auto cause = server_clock(lease)) return *cause;
  if (const auto cause = client_clock(holder.actor, lease)) return *cause;
  if (wrote_to_replaced_master(holder, at)) return failover(holder);
  if (lost_data(lease) == Cause::failover) return failover(holder);
  const Loss loss = losses(holder, at)[holder.setup->quorum - 1];
  if (loss.event != kNoEvent &&
      record.event(loss.event).is(Kind::key_dropped, Kind::node_started)) {
    if (const auto cause = lost_data(lease)) return *cause;
  }

  // An absolute expiry time is wrong for as long as the clocks differ.
  const KeySpan& key = record.key_spans[loss.span != 0 ? loss.span : holder.last_key];
  const Nanos missing = holder.lease - (key.deadline - key.from);
  const bool has_other_ttl = missing > holder.lease / 1'000;
  const auto skew = has_other_ttl
                        ? wrong_clock(holder.actor, at, std::min(missing, holder.lease) / 4)
                        : std::nullopt;
  return skew.value_or(Cause::wrong_deadline);
}

// Explains why the holder did not renew its key during `unrenewed`.
Cause LostLocks::missing_renewal(const Grant& holder, Interval unrenewed) const {
  if (!has_watchdog(holder) || reached_max_hold(record, holder)) {
    return overrun(holder, unrenewed.begin);
  }

  const bool is_fast = has_fast_network(holder);
  const bool told =
      holder.time_of(holder.lost, INT64_MAX) <= unrenewed.end + check::kBackgroundGrace;
  if (is_fast && calm.is_settled(holder.actor, *holder.setup, {holder.called.at, unrenewed.end})) {
    return told && !holder.tracks_lease() ? Cause::watchdog_gives_up : Cause::watchdog_stopped;
  }

  // A watchdog renews every third of the TTL, so 40 % of calm leave it time for one more renewal.
  const Interval last_chance{unrenewed.end - holder.lease * 2 / 5, unrenewed.end};
  const auto is_refusal = [&](const Event& event) {
    return event.is(Kind::command_executed) && event.grant == holder.id && !event.changed_key() &&
           event.call() == Call::lease && event.at > unrenewed.begin && event.at < unrenewed.end;
  };
  if (is_fast && !told && calm.is_calm(holder.actor, last_chance) &&
      std::ranges::none_of(record.history.events, is_refusal)) {
    return Cause::watchdog_gives_up;
  }

  if (was_paused(record, holder, unrenewed)) return Cause::pause;
  const bool drifted = client_clock(holder.actor, unrenewed) == Cause::client_clock;
  return drifted ? Cause::client_clock : Cause::outage;
}

// Explains a critical section that outlasted a lease that began at `since`. A pause or a slow clock
// is the cause only if the rest of the section would have fitted into the lease.
Cause LostLocks::overrun(const Grant& holder, Nanos since) const {
  const Interval rest{since, holder.section.end};
  if (record.client_deadline(holder.actor, since, holder.lease) <= rest.end) {
    return Cause::long_work;
  }
  if (was_paused(record, holder, rest)) return Cause::pause;
  const bool drifted = client_clock(holder.actor, rest) == Cause::client_clock;
  return drifted ? Cause::client_clock : Cause::long_work;
}

Cause LostLocks::without_keys(const Grant& holder, Nanos at) const {
  const Interval lease{holder.called.at, at};
  if (const auto cause = lost_data(lease)) return *cause;
  if (const auto cause = wrong_clock(0, at, holder.lease / 50)) return *cause;

  if (calm.is_settled(holder.actor, *holder.setup, lease)) {
    // The last attempt was sent at an unknown time, so only half of the lease is certain.
    if (at - holder.returned.at < holder.lease / 2) return Cause::admitted_too_many;
    return missing_renewal(holder, lease);
  }
  if (was_paused(record, holder, lease)) return Cause::pause;
  const bool has_overrun = !has_watchdog(holder) && at - holder.returned.at > holder.lease / 2;
  return has_overrun ? Cause::long_work : Cause::outage;
}

}  // namespace holdfast::analysis
