#include "reports/explain/key_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>

#include "reports/explain/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::NodeId;

// A replica's deadline may differ this much from the master's because of rounding and normal drift.
constexpr history::Nanos kDeadlineTolerance = 100'000'000;
constexpr std::int64_t kOrdinaryPpm = 1'000;

// Returns true if the deadline that event `index` gave a key results from a change of the server's
// clock at the same instant, and not from a command.
bool moved_by_clock(const Record& record, EventIndex index) {
  const Event& change = record.event(index);
  for (const Kind kind : {Kind::clock_stepped, Kind::clock_rate}) {
    const StateChange clock{kind, 0, change.node};
    for (const EventIndex i : {record.previous(clock, index), record.next(clock, index)}) {
      if (i != kNoEvent && record.event(i).at == change.at) return true;
    }
  }
  return false;
}

// Returns true if a server's clock jumped, or drifted more than normal clocks do, before `before`.
bool has_clock_fault(const Record& record, EventIndex before) {
  const auto begin = record.history.events.begin();
  return std::any_of(begin, begin + before, [](const Event& e) {
    const bool ordinary = e.kind == Kind::clock_rate && std::abs(e.drift_ppm()) <= kOrdinaryPpm;
    return e.changes_clock() && e.node != 0 && !ordinary;
  });
}

// The client command that set a key's deadline.
struct TtlCommand {
  EventIndex event = kNoEvent;
  history::Nanos at = 0;
  bool renewed = false;  // True for a renewal, false for the initial SET.
};

// Returns the client command behind the key's last deadline, even if it ran on another server.
TtlCommand last_ttl_command(const Record& record, const StoredKey& key) {
  // Find the last deadline on the key's own server that no clock change produced.
  EventIndex index = key.set.event;
  for (const KeySpan& set : record.deadlines(key)) {
    if (!moved_by_clock(record, set.opened)) index = set.opened;
  }
  const Event& change = record.event(index);
  TtlCommand command{index, change.at, index != key.set.event};
  if (change.actor != 0) return command;

  // No client set it, so it was replicated. Find the last client command with the same token. Skip
  // commands with a later deadline, which did not reach this replica, but never the first one.
  // Deadlines cannot be compared after a clock fault.
  const bool comparable = !has_clock_fault(record, index);
  bool found = false;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::key_set, Kind::key_ttl_changed) || e.actor == 0 || e.token != change.token) {
      continue;
    }
    const bool not_replicated = comparable && e.deadline() > change.deadline() + kDeadlineTolerance;
    if (found && not_replicated) continue;
    command = {i, e.at, e.is(Kind::key_ttl_changed)};
    found = true;
  }
  return command;
}

// Returns true if the owner sent a renewal between the events `from` and `to`, whether or not it
// succeeded.
bool tried_to_renew(const Record& record, const Grant& grant, EventIndex from, EventIndex to) {
  // Look for a renewal that the client recorded, or that a server executed.
  for (EventIndex i = from; i < to; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::renewal_sent) && e.grant == grant.id) return true;
    const bool by_owner = e.actor == grant.actor && e.resource == grant.resource;
    if (e.is(Kind::key_ttl_changed) && by_owner) return true;
  }

  // A library's watchdog does not report its attempts. If it was running in this period, assume
  // that it tried whenever an outage could have hidden the attempt from the servers.
  const bool unreported = grant.setup->watchdog && !grant.records_requests;
  if (!unreported || std::max(from, grant.returned.event) >= to) return false;
  for (EventIndex i = 0; i < to; ++i) {
    const Event& e = record.event(i);
    const bool outage = e.is(Kind::node_paused, Kind::node_crashed, Kind::node_impaired) ||
                        (e.is(Kind::link_down) && e.actor == grant.actor);
    if (outage && end_of_effect(record, i) > from) return true;
  }
  return false;
}

// A group of servers that lost the grant's key in the same way at about the same time.
struct KeyLoss {
  Kind kind = Kind::none;       // What removed the key. Kind::none if the servers never had it.
  EventIndex event = kNoEvent;  // The earliest removal, or the restart that revealed an expiry.
  std::vector<const StoredKey*> keys = {};  // One for each node, or none if they never had the key.
  std::vector<NodeId> nodes = {};
};

constexpr history::Nanos kSameLossWindow = 100'000'000;  // Key losses within 100 ms are grouped.

// Returns true if `key` was lost as those of `loss` were. Null stands for a key that was never set.
bool is_same_loss(const Record& record, const KeyLoss& loss, const StoredKey* key) {
  if (key == nullptr || loss.keys.empty()) return key == nullptr && loss.keys.empty();
  const Event& a = record.event(loss.event);
  const Event& b = record.event(key->removed.event);
  if (a.kind != b.kind || a.actor != b.actor || std::abs(a.at - b.at) >= kSameLossWindow) {
    return false;
  }
  return !a.is(Kind::key_dropped) || a.drop_cause() == b.drop_cause();
}

// The simulator reports every key of a server as dropped when that crashes. Returns the restart if
// it came before `index` and after the key's deadline, so that the key had expired either way.
// Otherwise returns kNoEvent.
EventIndex restart_after_deadline(const Record& record, const StoredKey& key, EventIndex index) {
  const EventIndex removed = key.removed.event;
  if (!record.event(removed).is(Kind::key_dropped) ||
      record.event(removed).drop_cause() != history::DropCause::restart) {
    return kNoEvent;
  }
  const EventIndex restart = record.next({Kind::node_started, 0, key.node}, removed);
  const history::Nanos deadline = record.key_spans[key.last_span].deadline;
  const bool was_down = record.history.setup.world != history::World::live && restart < index;
  return was_down && deadline >= 0 && deadline <= record.event(restart).at ? restart : kNoEvent;
}

// Groups those of `nodes` that lacked the grant's key at event `index` by how they had lost it.
std::vector<KeyLoss> key_losses(const Record& record, const Grant& grant,
                                const std::vector<NodeId>& nodes, EventIndex index) {
  std::vector<KeyLoss> losses;
  for (const NodeId node : nodes) {
    const StoredKey* key = record.last_own_key(node, grant, index);
    const bool still_held = key != nullptr && key->removed.event > index;
    if (still_held) continue;

    if (key != nullptr) {
      if (const auto restart = restart_after_deadline(record, *key, index); restart != kNoEvent) {
        losses.push_back({Kind::key_expired, restart, {key}, {node}});
        continue;
      }
    }

    // Join a group with the same kind of loss, or start a new one.
    auto group = std::ranges::find_if(
        losses, [&](const KeyLoss& loss) { return is_same_loss(record, loss, key); });
    if (group == losses.end()) group = losses.emplace(losses.end());
    group->nodes.push_back(node);
    if (key == nullptr) continue;
    group->kind = record.event(key->removed.event).kind;
    group->keys.push_back(key);
    group->event = std::min(group->event, key->removed.event);
  }
  return losses;
}

// Returns the start of the client's pause that covers the most time between the events `from` and
// `to`, or kNoEvent. `watchdog` says whether the lock has one.
EventIndex longest_pause(const Record& record, history::ActorId actor, EventIndex from,
                         EventIndex to, bool watchdog) {
  EventIndex longest = kNoEvent;
  history::Nanos longest_overlap = 0;
  for (EventIndex i = 0; i < to; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::process_paused) || e.actor != actor) continue;
    // The watchdog keeps renewing while only the application thread is paused.
    if (watchdog && e.pause_scope() == history::PauseScope::caller) continue;

    // A pause ends when the client resumes or crashes.
    const EventIndex crash = record.next({Kind::process_crashed, actor}, i);
    const EventIndex end = std::min({end_of_effect(record, i), crash, to});
    const history::Nanos overlap = record.event(end).at - record.event(std::max(i, from)).at;
    if (overlap <= longest_overlap) continue;
    longest = i;
    longest_overlap = overlap;
  }
  return longest;
}

bool reached_max_hold(const Record& record, const Grant& grant, EventIndex before) {
  return grant.lost.event < before &&
         record.event(grant.lost.event).loss_reason() == history::LossReason::max_hold;
}

// Returns the clock faults that can have made the key expire early: those that put one of the
// expiring servers ahead, and those that put behind the other server that had computed the
// deadline.
std::vector<EventIndex> clocks_ahead(const Record& record, const KeyLoss& loss) {
  const NodeId origin = record.event(last_ttl_command(record, *loss.keys.front()).event).node;

  // A clock jump is recorded after the expiry that it causes, so search slightly past the expiry.
  const history::Nanos until = record.event(loss.event).at + kSameLossWindow;
  std::vector<EventIndex> clocks;
  for (const EventIndex i : record.disruptions) {
    const Event& e = record.event(i);
    if (e.at > until || !e.changes_clock() || e.node == 0) continue;
    const bool expired_here = contains(loss.nodes, e.node);
    if (expired_here && e.clock_change() > 0) clocks.push_back(i);
    if (!expired_here && e.node == origin && e.clock_change() < 0) clocks.push_back(i);
  }
  return clocks;
}

// Adds the clock faults of servers. If several servers had the same fault, they share one step.
void add_clocks(Chain& chain, const Record& record, const std::vector<EventIndex>& clocks) {
  const Event& first = record.event(clocks.front());
  std::set<NodeId> nodes;
  bool all_same = true;
  for (const EventIndex i : clocks) {
    const Event& e = record.event(i);
    nodes.insert(e.node);
    all_same = all_same && e.kind == first.kind && e.clock_change() == first.clock_change();
  }

  if (nodes.size() < 2 || !all_same) {
    for (const EventIndex i : clocks) chain.add_effect(i, weight::kFault);
    return;
  }

  const std::string change = first.is(Kind::clock_stepped)
                                 ? "jumped by +" + span(first.clock_step())
                                 : "drifted by " + rate(first.drift_ppm());
  chain.add_effects(
      clocks, weight::kFault,
      fmt::format("the clocks of {} {}", listed_nodes(record.history, {nodes.begin(), nodes.end()}),
                  change));
}

// Returns how long before the end of its lease the key expired, or 0 if it expired on time or the
// lease is unknown. The lease counts from the last command that set the key's TTL.
history::Nanos early_by(const Record& record, const Grant& grant, const KeyLoss& loss) {
  if (grant.lease <= 0) return 0;
  // Allow for a normal drift of 0.1 %, and 2 ms for Redis's rounding to milliseconds.
  const history::Nanos tolerance = grant.lease / 1000 + 2'000'000;
  const TtlCommand command = last_ttl_command(record, *loss.keys.front());

  // An expiry counts as early only with a reason: a short TTL, or a server's clock fault.
  const history::Nanos deadline = record.event(command.event).deadline();
  const bool short_ttl = deadline >= 0 && deadline - command.at < grant.lease - tolerance;
  if (!short_ttl && clocks_ahead(record, loss).empty()) return 0;

  const history::Nanos early = command.at + grant.lease - record.event(loss.event).at;
  return early > tolerance ? early : 0;
}

// Returns true if the key expired on time and its owner did not try to renew it. Server faults are
// then irrelevant.
bool expired_normally(const Record& record, const Grant& grant, const KeyLoss& loss) {
  if (loss.kind != Kind::key_expired || early_by(record, grant, loss) > 0) return false;
  const EventIndex command = last_ttl_command(record, *loss.keys.front()).event;
  return !tried_to_renew(record, grant, command + 1, loss.event);
}

enum class Skew : std::int8_t { behind = -1, ahead = 1 };

// Adds the offsets and jumps of a client's wall clock before `end`, if together they put the clock
// more than `least` in the given direction. Returns false, and adds nothing, if they do not.
bool add_wall_clock(Chain& chain, const Record& record, history::ActorId client, Skew direction,
                    EventIndex end, history::Nanos least = 0) {
  // Sum the jumps, except those that replays showed to be unnecessary.
  const StateChange jump{Kind::clock_stepped, client};
  std::vector<EventIndex> jumps;
  history::Nanos error = 0;
  for (EventIndex i = record.previous(jump, end); i != kNoEvent; i = record.previous(jump, i)) {
    if (chain.is_unnecessary(i)) continue;
    error += static_cast<int>(direction) * record.event(i).clock_step();
    jumps.push_back(i);
  }
  if (error <= least) return false;

  for (const EventIndex i : jumps) chain.add_effect(i, weight::kFault);
  return true;
}

// Explains a key that expired `early` before the end of its lease. Blames a server's clock, or else
// the client's clock, or else a TTL that was simply too short.
void add_early_expiry(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss,
                      history::Nanos early) {
  const std::string client = record.actor(grant.actor);
  const std::string where = listed_nodes(record.history, loss.nodes);
  const std::string when =
      fmt::format("{} before the end of its TTL of {}", span(early), span(grant.lease));

  const std::vector<EventIndex> clocks = clocks_ahead(record, loss);
  if (!clocks.empty()) {
    add_clocks(chain, record, clocks);
    const char* whose =
        loss.nodes.size() > 1 ? "the servers' own clocks" : "the server's own clock";
    return chain.add_decisive(
        Mechanism::server_clock, loss.event,
        fmt::format("{} expired on {} by {}, {}", record.key_of(grant), where, whose, when));
  }

  // A client that computes an absolute deadline (PXAT) shortens the TTL if its clock is behind.
  // Blame that clock if it accounts for more than half of the difference.
  const bool behind = add_wall_clock(chain, record, grant.actor, Skew::behind,
                                     loss.keys.front()->set.event, early / 2);
  chain.add_decisive(
      behind ? Mechanism::client_clock : Mechanism::short_ttl, loss.event,
      fmt::format("{} expired on {}, {}: {} had set that deadline{}", record.key_of(grant), where,
                  when, client, behind ? " using its own clock" : ""));
}

// Blames the owner's slow clock if that made its validity window last beyond the key's expiry.
void add_slow_clock(Chain& chain, const Record& record, const Grant& grant, EventIndex expired) {
  // A client that assumes ownership until its release does not look at its clock.
  const history::Nanos beyond = grant.window.end - record.event(expired).at;
  if (record.history.setup.claims.claim == history::Claim::until_lost || beyond <= 0) return;

  for (EventIndex i = 0; i < expired; ++i) {
    // Consider each slowdown of the owner's clock that lasted into the lease.
    const Event& e = record.event(i);
    const bool on_owner = e.actor != 0 && e.actor == grant.actor;
    if (!e.is(Kind::clock_rate) || !on_owner || end_of_effect(record, i) < grant.returned.event) {
      continue;
    }

    // Ignore a drift that, over one TTL, explains at most half of the difference.
    const history::Nanos lag = grant.setup->ttl / 1'000'000 * -e.drift_ppm();
    if (2 * lag <= beyond) continue;
    chain.add_effect(i, weight::kFault);
    chain.mark_decisive(Mechanism::client_clock, expired);
  }
}

// Why a key's TTL ran out.
struct ExpiryReason {
  Mechanism mechanism = Mechanism::other;
  std::string clause;  // Continues "A's key expired on n1 at the end of its TTL".
};

// Determines why no renewal prevented an expiry, and adds the owner's pause if that is the reason.
// `renewing` says whether the owner tried to renew the key after `command`.
ExpiryReason trace_missing_renewal(Chain& chain, const Record& record, const Grant& grant,
                                   const KeyLoss& loss, const TtlCommand& command, bool renewing) {
  const std::string client = record.actor(grant.actor);
  const bool watchdog = grant.setup->watchdog;
  const Mechanism usual =
      renewing ? Mechanism::expired_during_outage : Mechanism::expired_during_work;

  // The renewals had stopped for good.
  if (reached_max_hold(record, grant, loss.event)) {
    return {usual, "; max_hold had ended its renewals"};
  }
  const EventIndex crash =
      record.next({Kind::process_crashed, grant.actor}, loss.keys.front()->set.event);
  if (crash < loss.event) return {usual, fmt::format("; {} had crashed", client)};

  // A pause is the reason if it lasted until the expiry, or if the watchdog never tried to renew.
  const EventIndex pause = longest_pause(record, grant.actor, command.event, loss.event, watchdog);
  const bool paused = pause != kNoEvent && !chain.is_unnecessary(pause);
  if (paused && (end_of_effect(record, pause) > loss.event || (watchdog && !renewing))) {
    chain.add_effect(pause, weight::kFault);
    const bool only_watchdog = record.event(pause).pause_scope() == history::PauseScope::watchdog;
    const std::string who = only_watchdog ? client + "'s watchdog" : client;
    return {Mechanism::expired_during_pause,
            watchdog ? fmt::format("; {} was paused and could not renew it", who)
                     : fmt::format("; no watchdog renewed it, and {} was paused", client)};
  }

  if (!watchdog) return {usual, "; no watchdog renewed it"};
  return {usual, fmt::format("; no {}renewal had extended it", command.renewed ? "later " : "")};
}

// Explains an expiry: which clock made it early, or why no renewal prevented it.
void add_expiry(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  if (const history::Nanos early = early_by(record, grant, loss); early > 0) {
    return add_early_expiry(chain, record, grant, loss, early);
  }

  // The key lasted for its whole TTL. Find out why that was not enough.
  const StoredKey& key = *loss.keys.front();
  const TtlCommand command = last_ttl_command(record, key);
  const bool renewing = !expired_normally(record, grant, loss);
  ExpiryReason reason = trace_missing_renewal(chain, record, grant, loss, command, renewing);
  if (grant.acquired && loss.event < grant.returned.event) {
    reason = {Mechanism::expired_during_acquire, ", before the acquire had returned"};
  }

  // Add the faults during the key's lifetime. Those on servers matter only if they can have blocked
  // a renewal. A client that cannot reach Sentinel never contacts a new master.
  EffectFilter filter{
      .actors = {grant.actor}, .from = std::min(key.set.event, command.event), .to = loss.event};
  if (renewing) {
    const bool finds_new_master = sentinel_partitions(record, grant.actor, loss.event).empty();
    for (const NodeId node : loss.nodes) {
      if (finds_new_master || contains(grant.setup->nodes, node)) filter.nodes.push_back(node);
    }
  } else {
    add_slow_clock(chain, record, grant, loss.event);
  }
  add_effects(chain, record, filter, weight::kIndirect);
  for (const EventIndex outage : replica_outages(record, grant, loss.nodes, loss.event)) {
    chain.add_effect(outage, weight::kFault);
  }

  // Add the expiry itself.
  const std::string ttl = grant.lease > 0 ? " of " + span(grant.lease) : "";
  const std::string where = listed_nodes(record.history, loss.nodes);
  std::string text =
      fmt::format("{} expired on {} at the end of its TTL{}", record.key_of(grant), where, ttl);
  if (record.event(loss.event).is(Kind::node_started)) {
    text =
        fmt::format("{} restarted; {} had reached the end of its TTL{} at {}", where,
                    record.key_of(grant), ttl, seconds(record.key_spans[key.last_span].deadline));
  }
  chain.add_decisive(reason.mechanism, loss.event, text + reason.clause);
}

const char* removal_verb(const KeyLoss& loss) {
  return loss.kind == Kind::key_set ? "overwrote" : "deleted";
}

// Explains a key that its owner, or an unknown client, deleted or overwrote.
void add_own_removal(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  const std::string owner = record.actor(grant.actor);
  const std::string where = listed_nodes(record.history, loss.nodes);
  if (record.event(loss.event).actor == 0) {
    chain.add(loss.event, weight::kKeyLoss,
              fmt::format("{} was deleted on {}", record.key_of(grant), where));
  } else {
    const bool is_early = grant.returned.happened() && loss.event < grant.returned.event;
    chain.add(loss.event, weight::kKeyLoss,
              fmt::format("{} {} its own key on {}{}", owner, removal_verb(loss), where,
                          is_early ? " before its acquire returned" : ""));
  }

  // After a release call, the removal is normal. Before one, it decides the violation.
  if (grant.release_called.event < loss.event) {
    chain.add(grant.release_called.event, weight::kIndirect);
  } else {
    chain.mark_decisive(Mechanism::deleted_by_owner, loss.event);
  }
}

// Explains a key that another client, the intruder, deleted or overwrote, and why it did so.
void add_foreign_removal(Chain& chain, const Record& record, const Grant& grant,
                         const KeyLoss& loss) {
  const Event& removal = record.event(loss.event);
  const Grant* intruder =
      record.grant_at(record.latest_before(removal.actor, grant.lock, loss.event));
  const std::string owner = record.actor(grant.actor);
  const std::string by = record.actor(removal.actor);
  std::string text = fmt::format("{} {} {} on {}", by, removal_verb(loss), record.key_of(grant),
                                 listed_nodes(record.history, loss.nodes));

  // An acquire that compares a stored timestamp with its own clock may consider the key stale.
  const bool was_acquiring = intruder != nullptr && loss.event < intruder->returned.event;
  if (was_acquiring) {
    const bool ahead = add_wall_clock(chain, record, removal.actor, Skew::ahead, loss.event);
    const bool behind = add_wall_clock(chain, record, grant.actor, Skew::behind, loss.event);
    if (ahead || behind) text += fmt::format("; {}'s clock was ahead of {}'s", by, owner);
  }
  chain.add_decisive(loss.kind == Kind::key_set ? Mechanism::overwritten_by_non_owner
                                                : Mechanism::deleted_by_non_owner,
                     loss.event, text, weight::kViolation);
  if (intruder == nullptr) return;

  // If the removal was the intruder's release, add that call and the faults that delayed it.
  const EventIndex release = intruder->release_called.event;
  if (release < loss.event) {
    chain.add(release, weight::kIndirect);
    add_effects(chain, record,
                {.actors = {removal.actor},
                 .nodes = {removal.node},
                 .from = intruder->called.event,
                 .to = loss.event,
                 .active_at = release},
                weight::kFault);
  }

  // If the intruder had held the lock before, explain how its own key had expired.
  if (intruder->acquired && intruder->returned.event < loss.event) {
    chain.add(intruder->returned.event, weight::kContext);
    for (const KeyLoss& own : key_losses(record, *intruder, loss.nodes, loss.event)) {
      if (own.kind == Kind::key_expired) add_expiry(chain, record, *intruder, own);
    }
  }
}

// Returns the restart from which on clients could see that a crash had lost the key, or kNoEvent if
// the node never restarted.
EventIndex restart_without(const Record& record, const KeyLoss& loss) {
  const NodeId node = record.event(loss.event).node;

  // A live run records the loss when the node is running again.
  const EventIndex started = record.previous({Kind::node_started, 0, node}, loss.event);
  const bool running_again = started != kNoEvent && started > loss.keys.front()->set.event &&
                             record.next({Kind::node_crashed, 0, node}, started) > loss.event;
  if (running_again) return started;

  // The simulator records it at the crash.
  return record.next({Kind::node_started, 0, node}, loss.event);
}

// Explains a key that the servers lost without a lock command: in a crash, a resync, a failover, a
// flush or an eviction.
void add_drop(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  using history::DropCause;
  const DropCause cause = record.event(loss.event).drop_cause();
  const std::string key_name = record.key_of(grant);
  const std::string where = listed_nodes(record.history, loss.nodes);

  // Add the faults on these servers from the creation of the key until the last of them lost it.
  EffectFilter filter{.nodes = loss.nodes, .from = loss.keys.front()->set.event, .to = loss.event};
  for (const StoredKey* key : loss.keys) {
    filter.to = std::max(filter.to, key->removed.event);
    chain.rely_on(key->removed.event);
  }
  add_effects(chain, record, filter, weight::kFault);

  // After a crash, the decisive step is the restart, because only then can another client acquire.
  const EventIndex restart = cause == DropCause::restart ? restart_without(record, loss) : kNoEvent;
  if (restart != kNoEvent) {
    return chain.add_decisive(Mechanism::lost_in_restart, restart,
                              fmt::format("{} restarted without {}", where, key_name));
  }

  // Otherwise, it is the loss itself.
  Mechanism mechanism = Mechanism::evicted;
  if (cause == DropCause::restart) mechanism = Mechanism::lost_in_restart;
  if (cause == DropCause::resync || cause == DropCause::failover) {
    mechanism = Mechanism::lost_in_failover;
  }
  chain.mark_decisive(mechanism, loss.event);
  chain.add_effects(
      {loss.event}, weight::kKeyLoss,
      fmt::format("{} was lost on {} due to {}", key_name, where, drop_cause_name(cause)));
}

// Explains why the replica that became master at `promoted` never had the grant's key.
void add_promotion_without_key(Chain& chain, const Record& record, const Grant& grant,
                               EventIndex promoted) {
  const std::string client = record.actor(grant.actor);
  const std::string new_master = record.node(record.event(promoted).node);

  // The client wrote its first key to the old master when that had already been replaced.
  const auto key = std::ranges::find(record.keys, grant.index, &StoredKey::grant);
  if (key != record.keys.end() && key->set.event > promoted) {
    add_promotion(chain, record, promoted, weight::kFault);
    return chain.add_decisive(Mechanism::lost_in_failover, key->set.event,
                              fmt::format("{} stored {}'s key, though {} had been master since {}",
                                          record.node(key->node), client, new_master,
                                          seconds(record.event(promoted).at)));
  }

  // The key was written in time, but it was not replicated.
  chain.mark_decisive(Mechanism::lost_in_failover, promoted);
  add_promotion(chain, record, promoted, weight::kFault,
                fmt::format("{} became master without {}, which had never reached it", new_master,
                            record.key_of(grant)));
}

// Explains why the servers of `loss` had never had the key by event `index`: they were promoted
// without it, or the acquire did not reach them.
void add_never_stored(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss,
                      EventIndex index) {
  std::vector<NodeId> not_promoted = loss.nodes;
  std::vector<EventIndex> partitions;
  std::set<NodeId> unreachable;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    if (!contains(loss.nodes, e.node)) continue;

    // Explain each server's last promotion.
    if (e.is(Kind::node_promoted) && record.next({e.kind, 0, e.node}, i) >= index) {
      std::erase(not_promoted, e.node);
      add_promotion_without_key(chain, record, grant, i);
    }

    // Collect the client's partitions from these servers that had not healed by its acquire call.
    if (e.is(Kind::link_down) && e.actor == grant.actor &&
        end_of_effect(record, i) > grant.called.event) {
      partitions.push_back(i);
      unreachable.insert(e.node);
    }
  }

  // Add those partitions as one step, and any faults on the other servers as context.
  chain.add_effects(
      partitions, weight::kIndirect,
      fmt::format("{} was partitioned from {}", record.actor(grant.actor),
                  listed_nodes(record.history, {unreachable.begin(), unreachable.end()})));
  add_effects(chain, record, {.nodes = not_promoted, .to = index}, weight::kContext);
}

// Returns the last change of the lock's master between the acquire call and `before`, or kNoEvent.
EventIndex master_moved(const Record& record, const Grant& grant, EventIndex before) {
  EventIndex moved = kNoEvent;
  for (EventIndex i = grant.called.event; i < before; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::master_changed) continue;
    if (contains(grant.setup->nodes, e.address())) moved = i;
  }
  return moved;
}

// Adds the faults that may have lost the key, for a run that did not observe the servers' keys: all
// faults on the holder, the lock servers and the links between them, from its acquire to `index`.
void add_possible_causes(Chain& chain, const Record& record, const Grant& grant, EventIndex index) {
  EffectFilter filter{.actors = {grant.actor}, .to = index, .active_at = grant.called.event};
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (node.guarded) continue;
    filter.nodes.push_back(node.node);

    // A lost connection is not a lasting effect, so the filter would miss it.
    const EventIndex lost =
        record.next({Kind::connection_lost, grant.actor, node.node}, grant.called.event);
    if (lost < index && fault_behind(record, lost) != 0) chain.add_effect(lost, weight::kFault);
  }
  add_effects(chain, record, filter, weight::kFault);
}

}  // namespace

// Groups `nodes` by how they had lost the grant's key before `index`, and explains each group.
void add_key_loss(Chain& chain, const Record& record, const Grant& grant,
                  const std::vector<NodeId>& nodes, EventIndex index) {
  HOLDFAST_CHECK(index <= record.history.events.size());
  if (!record.history.setup.evidence.server_keys) {
    return add_possible_causes(chain, record, grant, index);
  }

  // If the TTL ran out anywhere, it does not matter that other servers lacked the key even earlier.
  std::vector<KeyLoss> losses = key_losses(record, grant, nodes, index);
  const auto is_normal = [&](const KeyLoss& loss) { return expired_normally(record, grant, loss); };
  if (std::ranges::any_of(losses, is_normal)) {
    std::erase_if(losses, [](const KeyLoss& loss) {
      return loss.kind == Kind::none || loss.kind == Kind::key_dropped;
    });
  }

  // Server faults are irrelevant if the key simply ran out. Otherwise, explain any failover,
  // including why the holder's renewals did not find the new master.
  if (!losses.empty() && std::ranges::all_of(losses, is_normal)) {
    dismiss_effects_on_servers(chain, record, index);
  } else {
    add_failover(chain, record, nodes, index);
    add_demotions(chain, record, grant, index);
    if (tried_to_renew(record, grant, master_moved(record, grant, index), index)) {
      add_sentinel_partitions(chain, record, grant.actor, index);
    }
  }

  for (const KeyLoss& loss : losses) {
    if (loss.kind == Kind::none) {
      add_never_stored(chain, record, grant, loss, index);
    } else if (loss.kind == Kind::key_expired) {
      add_expiry(chain, record, grant, loss);
    } else if (loss.kind == Kind::key_dropped) {
      add_drop(chain, record, grant, loss);
    } else if (const auto remover = record.event(loss.event).actor;
               remover == 0 || remover == grant.actor) {
      add_own_removal(chain, record, grant, loss);
    } else {
      add_foreign_removal(chain, record, grant, loss);
    }
  }
}

}  // namespace holdfast::report
