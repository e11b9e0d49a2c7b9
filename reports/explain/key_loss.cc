#include "reports/explain/key_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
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

// Returns true if the deadline moved because the server's clock changed, not because of a command.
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

bool has_clock_fault(const Record& record, EventIndex before) {
  const auto begin = record.history.events.begin();
  return std::any_of(begin, begin + before, [](const Event& e) {
    const bool drifts = e.kind == Kind::clock_rate && std::abs(e.drift_ppm()) <= kOrdinaryPpm;
    return e.is(Kind::clock_stepped, Kind::clock_rate) && e.node != 0 && !drifts;
  });
}

// The client command that set a key's deadline.
struct TtlCommand {
  EventIndex event = kNoEvent;
  history::Nanos at = 0;
  bool renewed = false;  // True for a renewal, false for the initial SET.
};

// Returns the command behind the key's last deadline, even if it ran on another server.
TtlCommand last_ttl_command(const Record& record, const StoredKey& held) {
  EventIndex index = held.set;
  for (const StoredKey::Deadline& one : held.deadlines) {
    if (one.event != held.set && !moved_by_clock(record, one.event)) index = one.event;
  }
  const Event& change = record.event(index);
  TtlCommand command{index, change.at, index != held.set};
  if (change.actor != 0) return command;
  // The key was replicated, so find the client command on the master. Skip commands with a later
  // deadline, which did not reach this replica. That comparison is meaningless after a clock fault.
  const bool clock_fault = has_clock_fault(record, index);
  bool found = false;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool sets_ttl = e.kind == Kind::key_set || e.kind == Kind::key_ttl_changed;
    if (!sets_ttl || e.actor == 0 || e.token != change.token) continue;
    if (found && !clock_fault && e.deadline() > change.deadline() + kDeadlineTolerance) continue;
    command = {i, e.at, e.kind == Kind::key_ttl_changed};
    found = true;
  }
  return command;
}

// Returns true if the owner sent a renewal in [from, to), whether or not it succeeded. A library's
// watchdog does not report its attempts, so it is assumed to have tried during an outage.
bool tried_to_renew(const Record& record, const Grant& grant, EventIndex from, EventIndex to) {
  const bool unreported = grant.lock->watchdog && std::max(from, grant.returned) < to &&
                          !record.history.setup.claims_of(grant.actor).records_requests;
  for (EventIndex i = unreported ? 0 : from; i < to && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool outage = e.is(Kind::node_paused, Kind::node_crashed, Kind::node_impaired) ||
                        (e.is(Kind::link_down) && e.actor == grant.actor);
    if (unreported && outage && end_of_effect(record, i) > from) return true;
    if (i < from) continue;
    if (e.kind == Kind::renewal_sent && e.grant == grant.id) return true;
    const bool is_grant_key = e.actor == grant.actor && e.resource == grant.resource;
    if (e.kind == Kind::key_ttl_changed && is_grant_key) return true;
  }
  return false;
}

// A group of servers that lost the grant's key in the same way at about the same time.
struct KeyLoss {
  Kind kind = Kind::none;  // Kind::none means that the servers never had the key.
  EventIndex event = kNoEvent;
  std::vector<const StoredKey*> held = {};
  std::vector<NodeId> nodes = {};
};

constexpr history::Nanos kSameLossWindow = 100'000'000;  // Key losses within 100 ms are grouped.

const StoredKey* last_key(const Record& record, const Grant& grant, NodeId node, EventIndex index) {
  const StoredKey* found = nullptr;
  for (const StoredKey& stored : record.keys) {
    if (stored.node == node && stored.grant == grant.id && stored.set < index) found = &stored;
  }
  return found;
}

bool is_same_loss(const Record& record, const KeyLoss& loss, const StoredKey* held) {
  if (held == nullptr || loss.kind == Kind::none) return held == nullptr && loss.held.empty();
  const Event& a = record.event(loss.event);
  const Event& b = record.event(held->end);
  if (a.is(Kind::key_dropped) && a.kind == b.kind && a.drop_cause() != b.drop_cause()) return false;
  return a.kind == b.kind && a.actor == b.actor && b.at - a.at < kSameLossWindow &&
         a.at - b.at < kSameLossWindow;
}

std::vector<KeyLoss> key_losses(const Record& record, const Grant& grant,
                                const std::vector<NodeId>& nodes, EventIndex index) {
  std::vector<KeyLoss> all;
  for (const NodeId node : nodes) {
    const StoredKey* held = last_key(record, grant, node, index);
    // Skip a key that still existed at `index`.
    if (held != nullptr && (held->end == kNoEvent || held->end > index)) continue;
    auto it = std::find_if(all.begin(), all.end(),
                           [&](const KeyLoss& e) { return is_same_loss(record, e, held); });
    if (it == all.end()) it = all.emplace(all.end());
    it->nodes.push_back(node);
    if (held != nullptr) {
      it->kind = record.event(held->end).kind;
      it->held.push_back(held);
      it->event = std::min(it->event, held->end);
    }
  }
  return all;
}

// Returns the client's longest pause that overlaps [from, to), or kNoEvent.
EventIndex longest_pause(const Record& record, history::ActorId actor, EventIndex from,
                         EventIndex to, bool watchdog) {
  EventIndex longest = kNoEvent;
  history::Nanos longest_overlap = 0;
  for (EventIndex i = 0; i < to; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::process_paused) || e.actor != actor) continue;
    // The watchdog keeps renewing while only the application thread is paused.
    if (watchdog && e.pause_scope() == history::PauseScope::caller) continue;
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
  return grant.loss_notified < before &&
         record.event(grant.loss_notified).loss_reason() == history::LossReason::max_hold;
}

// Returns the clock faults that put these servers ahead of the server that set the key's deadline.
// A clock jump is recorded after the expiry that it causes, so the search extends slightly past the
// expiry.
std::vector<EventIndex> clocks_ahead(const Record& record, const KeyLoss& loss) {
  const NodeId origin = record.event(last_ttl_command(record, *loss.held.front()).event).node;
  std::vector<EventIndex> clocks;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.at > record.event(loss.event).at + kSameLossWindow) break;
    if ((e.kind != Kind::clock_stepped && e.kind != Kind::clock_rate) || e.node == 0) continue;
    const bool here = contains(loss.nodes, e.node);
    if (here ? e.clock_change() > 0 : e.clock_change() < 0 && e.node == origin) clocks.push_back(i);
  }
  return clocks;
}

void add_clocks(Chain& chain, const Record& record, const std::vector<EventIndex>& clocks) {
  std::vector<NodeId> nodes;
  for (const EventIndex i : clocks) {
    const NodeId node = record.event(i).node;
    if (!contains(nodes, node)) nodes.push_back(node);
  }
  std::sort(nodes.begin(), nodes.end());
  const Event& first = record.event(clocks.front());
  const bool all_same = std::ranges::all_of(clocks, [&](EventIndex i) {
    return record.event(i).is(first.kind) && record.event(i).clock_change() == first.clock_change();
  });
  if (nodes.size() < 2 || !all_same) {
    for (const EventIndex i : clocks) chain.add_effect(i, weight::kFault);
    return;
  }
  chain.add_effects(clocks, weight::kFault,
                    fmt::format("the clocks of {} {}", listed_nodes(record.history, nodes),
                                first.kind == Kind::clock_stepped
                                    ? fmt::format("jumped by +{}", span(first.clock_step()))
                                    : fmt::format("drifted by {}", rate(first.drift_ppm()))));
}

// Returns how long before the end of its TTL the key expired, or 0 if it expired on time.
history::Nanos early_by(const Record& record, const Grant& grant, const KeyLoss& loss) {
  const history::Nanos ttl = ttl_of(record, grant);
  if (ttl <= 0) return 0;
  const history::Nanos least = ttl / 1000 + 2'000'000;
  const TtlCommand command = last_ttl_command(record, *loss.held.front());
  if (clocks_ahead(record, loss).empty()) {
    // Without a server clock fault, only a short deadline from the client can explain an early
    // expiry.
    const Event& sent = record.event(command.event);
    if (sent.deadline() < 0 || sent.deadline() - sent.at >= ttl - least) return 0;
  }
  const history::Nanos early = command.at + ttl - record.event(loss.event).at;
  return early > least ? early : 0;
}

// Returns true if the key expired on time and its owner did not try to renew it. Server faults are
// then irrelevant.
bool expired_normally(const Record& record, const Grant& grant, const KeyLoss& loss) {
  if (loss.kind != Kind::key_expired || early_by(record, grant, loss) > 0) return false;
  const EventIndex command = last_ttl_command(record, *loss.held.front()).event;
  return !tried_to_renew(record, grant, command + 1, loss.event);
}

// Adds the offsets and jumps of a client's wall clock before `end`, if together they put the clock
// ahead (`sign` 1) or behind (`sign` -1). Returns the size of that error, or 0 if it is not above
// `least`.
history::Nanos add_wall_clock(Chain& chain, const Record& record, history::ActorId client, int sign,
                              EventIndex end, history::Nanos least = 0) {
  const StateChange step{Kind::clock_stepped, client};
  std::vector<EventIndex> steps;
  history::Nanos error = 0;
  for (EventIndex i = record.previous(step, end); i != kNoEvent; i = record.previous(step, i)) {
    if (chain.is_unnecessary(i)) continue;
    error += sign * record.event(i).clock_step();
    steps.push_back(i);
  }
  if (error <= least) return 0;
  for (const EventIndex i : steps) chain.add_effect(i, weight::kFault);
  return error;
}

void add_early_expiry(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss,
                      history::Nanos early) {
  const std::string client = record.actor(grant.actor);
  const std::string when =
      fmt::format("{} before the end of its TTL of {}", span(early), span(ttl_of(record, grant)));
  const std::string where = listed_nodes(record.history, loss.nodes);
  const std::vector<EventIndex> clocks = clocks_ahead(record, loss);
  if (!clocks.empty()) {
    add_clocks(chain, record, clocks);
    const char* whose =
        loss.nodes.size() > 1 ? "the servers' own clocks" : "the server's own clock";
    chain.add_decisive(Mechanism::server_clock, loss.event,
                       fmt::format("{}'s key expired on {} by {}, {}", client, where, whose, when));
    return;
  }
  // The client's clock matters for an absolute deadline (PXAT).
  const bool behind =
      add_wall_clock(chain, record, grant.actor, -1, loss.held.front()->set, early / 2) > 0;
  chain.add_decisive(behind ? Mechanism::client_clock : Mechanism::short_ttl, loss.event,
                     fmt::format("{}'s key expired on {}, {}: {} had set that deadline{}", client,
                                 where, when, client, behind ? " using its own clock" : ""));
}

// Adds the drift that made the owner's clock so slow that the validity window outlasted the key.
void add_slow_clock(Chain& chain, const Record& record, const Grant& grant, EventIndex expired) {
  const history::Nanos beyond = grant.window.end - record.event(expired).at;
  if (record.history.setup.claims.belief == history::Belief::until_release || beyond <= 0) return;
  for (EventIndex i = 0; i < expired; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::clock_rate || e.actor != grant.actor || e.actor == 0 || e.drift_ppm() >= 0)
      continue;
    if (end_of_effect(record, i) < grant.returned) continue;
    // Ignore drift that is too small to explain at least half of the difference.
    const bool enough = grant.lock->ttl / 1'000'000 * -e.drift_ppm() * 2 > beyond;
    if (!enough) continue;
    chain.add_effect(i, weight::kFault);
    chain.mark_decisive(Mechanism::client_clock, expired);
  }
}

// Explains an expiry: which clock made it early, or why no renewal prevented it.
void add_expiry(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  if (const history::Nanos early = early_by(record, grant, loss); early > 0) {
    return add_early_expiry(chain, record, grant, loss, early);
  }
  const StoredKey& held = *loss.held.front();
  const std::string client = record.actor(grant.actor);
  const TtlCommand command = last_ttl_command(record, held);
  const bool watchdog = grant.lock->watchdog;
  const bool renewing = !expired_normally(record, grant, loss);
  const EventIndex pause = longest_pause(record, grant.actor, command.event, loss.event, watchdog);
  const bool paused = pause != kNoEvent && !chain.is_unnecessary(pause);
  Mechanism how = renewing ? Mechanism::expired_during_outage : Mechanism::expired_during_work;
  std::string why =
      watchdog ? fmt::format("; no {}renewal had reached it", command.renewed ? "later " : "")
               : "; no watchdog renewed it";
  if (reached_max_hold(record, grant, loss.event)) {
    why = "; max_hold had ended its renewals";
  } else if (record.next({Kind::process_crashed, grant.actor}, held.set) < loss.event) {
    why = fmt::format("; {} had crashed", client);
  } else if (paused && ((watchdog && !renewing) || end_of_effect(record, pause) > loss.event)) {
    how = Mechanism::expired_during_pause;
    const char* alone =
        record.event(pause).pause_scope() == history::PauseScope::watchdog ? "'s watchdog" : "";
    why = watchdog ? fmt::format("; {}{} was paused and could not renew it", client, alone)
                   : fmt::format("; no watchdog renewed it, and {} was paused", client);
    chain.add_effect(pause, weight::kFault);
  }
  if (grant.acquired && loss.event < grant.returned) {
    how = Mechanism::expired_during_acquire;
    why = ", before the acquire had returned";
  }
  EffectFilter filter{{grant.actor}, {}, std::min(held.set, command.event), loss.event};
  if (!renewing) {
    add_slow_clock(chain, record, grant, loss.event);
  } else {
    // A client that cannot reach Sentinel never contacts the new master, so faults on that link are
    // irrelevant.
    const bool misses_failover = !sentinel_partitions(record, grant.actor, loss.event).empty();
    for (const NodeId node : loss.nodes) {
      const bool known = contains(grant.lock->nodes, node);
      if (known || !misses_failover) filter.nodes.push_back(node);
    }
  }
  add_effects(chain, record, filter, weight::kIndirect);
  for (const EventIndex stop : replica_outages(record, grant, loss.nodes, loss.event)) {
    chain.add_effect(stop, weight::kFault);
  }
  const history::Nanos whole = ttl_of(record, grant);
  const std::string ttl = whole > 0 ? " of " + span(whole) : "";
  chain.add_decisive(how, loss.event,
                     fmt::format("{}'s key expired on {} at the end of its TTL{}{}", client,
                                 listed_nodes(record.history, loss.nodes), ttl, why));
}

// Explains a key that a command deleted or overwrote.
void add_removal(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  const Event& end = record.event(loss.event);
  const std::string owner = record.actor(grant.actor);
  const std::string by = record.actor(end.actor);
  const std::string did = loss.kind == Kind::key_set ? "overwrote" : "deleted";
  const std::string where = listed_nodes(record.history, loss.nodes);
  if (end.actor == grant.actor || end.actor == 0) {
    // A deletion before the acquire returned is the delayed cleanup of an earlier attempt.
    const bool cleanup = grant.returned != kNoEvent && loss.event < grant.returned;
    chain.add(loss.event, weight::kKeyLoss,
              end.actor == 0 ? fmt::format("{}'s key was deleted on {}", owner, where)
                             : fmt::format("{} {} its own key on {}{}", owner, did, where,
                                           cleanup ? " while cleaning up an earlier attempt" : ""));
    const bool released = grant.release_called != kNoEvent && grant.release_called < loss.event;
    if (released) chain.add(grant.release_called, weight::kIndirect);
    if (!released) chain.mark_decisive(Mechanism::deleted_by_owner, loss.event);
    return;
  }
  std::string text = fmt::format("{} {} {}'s key on {}", by, did, owner, where);
  const Grant* writer = record.grant_before(end.actor, end.resource, loss.event);
  if (writer != nullptr && loss.event < writer->returned) {
    // An acquire that compares a stored timestamp with its own clock may consider the key stale.
    const history::Nanos ahead = add_wall_clock(chain, record, end.actor, 1, loss.event);
    const history::Nanos skew = ahead + add_wall_clock(chain, record, grant.actor, -1, loss.event);
    if (skew > 0) text += fmt::format("; {}'s clock was ahead of {}'s", by, owner);
  }
  chain.add_decisive(loss.kind == Kind::key_set ? Mechanism::overwritten_by_non_owner
                                                : Mechanism::deleted_by_non_owner,
                     loss.event, text, weight::kViolation);
  // Explain why the other client changed a key that it did not own. Usually its own key had
  // expired.
  if (writer == nullptr) return;
  if (writer->release_called != kNoEvent && writer->release_called < loss.event) {
    chain.add(writer->release_called, weight::kIndirect);
    // Add the faults that delayed the release.
    add_effects(chain, record,
                {{end.actor}, {end.node}, writer->called, loss.event, writer->release_called},
                weight::kFault);
  }
  if (writer->acquired && writer->returned < loss.event) {
    chain.add(writer->returned, weight::kContext);
    for (const KeyLoss& own : key_losses(record, *writer, loss.nodes, loss.event)) {
      if (own.kind == Kind::key_expired) add_expiry(chain, record, *writer, own);
    }
  }
}

// Returns the restart after which the key was missing, or kNoEvent. The simulator records the loss
// at the crash and a live run records it after the restart. Clients can observe it only from the
// restart on.
EventIndex restart_without(const Record& record, const KeyLoss& loss) {
  const NodeId node = record.event(loss.event).node;
  bool down = false;
  EventIndex last = kNoEvent;
  for (EventIndex i = loss.held.front()->set; i < record.history.events.size(); ++i) {
    if (i == loss.event && last != kNoEvent && !down) return last;
    const Event& e = record.event(i);
    if (e.kind == Kind::node_crashed && e.node == node) down = true;
    if (e.kind != Kind::node_started || e.node != node) continue;
    if (i > loss.event) return i;
    down = false;
    last = i;
  }
  return kNoEvent;
}

void add_drop(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  const Event& end = record.event(loss.event);
  EffectFilter filter{{}, loss.nodes, loss.held.front()->set, loss.event};
  for (const StoredKey* held : loss.held) {
    filter.to = std::max(filter.to, held->end);
    chain.rely_on(held->end);
  }
  add_effects(chain, record, filter, weight::kFault);
  const bool restart = end.drop_cause() == history::DropCause::restart;
  if (const EventIndex again = restart ? restart_without(record, loss) : kNoEvent;
      again != kNoEvent) {
    chain.add_decisive(
        Mechanism::lost_in_restart, again,
        fmt::format("{} restarted without {}'s key", listed_nodes(record.history, loss.nodes),
                    record.actor(grant.actor)));
    return;
  }
  const bool failover = end.drop_cause() == history::DropCause::resync ||
                        end.drop_cause() == history::DropCause::failover;
  const Mechanism otherwise = restart ? Mechanism::lost_in_restart : Mechanism::evicted;
  chain.mark_decisive(failover ? Mechanism::lost_in_failover : otherwise, loss.event);
  chain.add_effects(
      {loss.event}, weight::kKeyLoss,
      fmt::format("{}'s key was lost on {} due to {}", record.actor(grant.actor),
                  listed_nodes(record.history, loss.nodes), drop_cause_name(end.drop_cause())));
}

// Explains a key that was written to the old master after a replica had been promoted. Returns
// false and adds nothing if the key was written before the promotion.
bool add_old_master(Chain& chain, const Record& record, const Grant& grant, EventIndex promoted) {
  const auto held = std::ranges::find(record.keys, grant.id, &StoredKey::grant);
  if (held == record.keys.end() || held->set < promoted) return false;
  add_promotion(chain, record, promoted, weight::kFault);
  chain.add_decisive(
      Mechanism::lost_in_failover, held->set,
      fmt::format("{} stored {}'s key, though {} had been master since {}", record.node(held->node),
                  record.actor(grant.actor), record.node(record.event(promoted).node),
                  seconds(record.event(promoted).at)));
  return true;
}

// Explains why servers never had the key: they were promoted without it, or they were not in the
// grant's quorum.
void add_never_stored(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss,
                      EventIndex index) {
  const std::string client = record.actor(grant.actor);
  std::vector<NodeId> left_out = loss.nodes;
  std::vector<EventIndex> partitions;
  std::vector<NodeId> unreachable;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    if (!contains(loss.nodes, e.node)) continue;
    if (e.kind == Kind::node_promoted && record.next({e.kind, 0, e.node}, i) >= index) {
      std::erase(left_out, e.node);
      if (add_old_master(chain, record, grant, i)) continue;
      chain.mark_decisive(Mechanism::lost_in_failover, i);
      add_promotion(chain, record, i, weight::kFault,
                    fmt::format("{} became master without {}'s key, which had never reached it",
                                record.node(e.node), client));
    }
    if (e.kind == Kind::link_down && e.actor == grant.actor &&
        end_of_effect(record, i) > grant.called) {
      partitions.push_back(i);
      if (!contains(unreachable, e.node)) {
        unreachable.push_back(e.node);
      }
    }
  }
  std::sort(unreachable.begin(), unreachable.end());
  chain.add_effects(
      partitions, weight::kIndirect,
      fmt::format("{} was partitioned from {}", client, listed_nodes(record.history, unreachable)));
  add_effects(chain, record, {{}, left_out, 0, index}, weight::kContext);
}

// Returns the last change of the lock's master between the acquire call and `before`, or kNoEvent.
EventIndex master_moved(const Record& record, const Grant& grant, EventIndex before) {
  EventIndex moved = kNoEvent;
  for (EventIndex i = grant.called; i < before; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::master_changed) continue;
    if (contains(grant.lock->nodes, e.address())) moved = i;
  }
  return moved;
}

}  // namespace

history::Nanos ttl_of(const Record& record, const Grant& grant) {
  const bool has_call =
      grant.called != kNoEvent && record.event(grant.called).is(Kind::acquire_called);
  const history::Nanos own = has_call ? record.event(grant.called).ttl_override() : 0;
  return own > 0 ? own : grant.lock->ttl;
}

void add_key_loss(Chain& chain, const Record& record, const Grant& grant,
                  const std::vector<NodeId>& nodes, EventIndex index) {
  if (!record.history.setup.evidence.server_keys) {
    // The loss was not observed, so show the faults on the lock servers and the holder's links.
    EffectFilter filter{{grant.actor}, {}, 0, index, grant.called};
    for (const history::NodeSetup& node : record.history.setup.nodes) {
      if (node.guarded) continue;
      filter.nodes.push_back(node.node);
      const auto lost = record.next({Kind::connection_lost, grant.actor, node.node}, grant.called);
      if (lost < index && fault_behind(record, lost) != 0) chain.add_effect(lost, weight::kFault);
    }
    return add_effects(chain, record, filter, weight::kFault);
  }
  std::vector<KeyLoss> ended = key_losses(record, grant, nodes, index);
  const auto on_time = [&](const KeyLoss& one) { return expired_normally(record, grant, one); };
  if (std::ranges::any_of(ended, on_time)) {
    // The TTL had run out, so it does not matter that other servers lacked the key even earlier.
    std::erase_if(ended, [](const KeyLoss& one) {
      return one.kind == Kind::none || one.kind == Kind::key_dropped;
    });
  }
  if (!ended.empty() && std::ranges::all_of(ended, on_time)) {
    dismiss_effects_on_servers(chain, record, index);
  } else {
    add_failover(chain, record, nodes, index);
    add_demotions(chain, record, grant, index);
    const EventIndex moved = master_moved(record, grant, index);
    if (tried_to_renew(record, grant, moved, index)) {
      add_sentinel_partitions(chain, record, grant.actor, index);
    }
  }
  for (const KeyLoss& loss : ended) {
    switch (loss.kind) {
      case Kind::none:
        add_never_stored(chain, record, grant, loss, index);
        break;
      case Kind::key_expired:
        add_expiry(chain, record, grant, loss);
        break;
      case Kind::key_dropped:
        add_drop(chain, record, grant, loss);
        break;
      default:
        add_removal(chain, record, grant, loss);
    }
  }
}

}  // namespace holdfast::report
