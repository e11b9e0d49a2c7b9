#include "reports/explain/causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "reports/explain/chain.h"
#include "reports/explain/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/key_loss.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using check::Witness;
using history::Event;
using history::Kind;
using history::NodeId;

// Returns the masters that had stored the grant's token when the acquire returned.
std::vector<NodeId> voters(const Record& record, const Grant& grant) {
  std::vector<NodeId> nodes;
  for (const NodeId node : record.masters(*grant.setup, grant.returned.event)) {
    if (record.last_own_key(node, grant, grant.returned.event) != nullptr) nodes.push_back(node);
  }
  return nodes;
}

std::string acquired_text(const Record& record, const Grant& grant, const std::string& tail) {
  std::string text =
      fmt::format("{} acquired {}", record.actor(grant.actor), record.resource(grant.resource));
  if (grant.setup->nodes.size() > 1) {
    const std::vector<NodeId> nodes = voters(record, grant);
    if (!nodes.empty()) text += " on " + listed_nodes(record.history, nodes);
  }
  if (grant.fencing_token != 0) text += fmt::format(" with token {}", grant.fencing_token);
  return text + tail;
}

// Returns true if the lease did not end at `until`, because it was lost earlier or the owner's
// clock drifted.
bool lease_end_changed(const Record& record, const Grant& grant, history::Nanos until) {
  for (EventIndex i = grant.returned.event; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.at >= until) break;
    if (e.kind == Kind::clock_rate && e.actor == grant.actor) return true;
    if (e.kind == Kind::loss_notified && e.grant == grant.id) return true;
  }
  return false;
}

// Adds what the first holder did after the second one acquired the lock.
void add_aftermath(Chain& chain, const Record& record, const Grant& first, const Grant& second,
                   int late_write_weight) {
  const LateWrite write = late_write(record, first.id, second.id);
  EventIndex to = first.section_end == kNoEvent
                      ? static_cast<EventIndex>(record.history.events.size())
                      : first.section_end;
  if (write.late != kNoEvent) {
    chain.add(write.later_owner, weight::kAccess);
    std::string late = describe(record.history, record.event(write.late));
    if (write.accepted) late += fmt::format(", after {}'s", record.actor(second.actor));
    chain.add(write.late, late_write_weight, late);
    if (first.section_end < second.returned.event)
      chain.mark_decisive(Mechanism::delayed_write, write.late);
    to = write.late;
  }
  for (EventIndex i = second.returned.event; i < to; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::process_resumed || e.actor != first.actor) continue;
    chain.add(i, weight::kContext,
              fmt::format("{} resumed and {}", record.actor(first.actor),
                          left_immediately(record, first, i)
                              ? "left its critical section because its lease had ended"
                              : "continued in its critical section"));
    break;
  }
}

// Adds a step if the holder wrote after being notified that it had lost the lock.
void add_ignored_loss(Chain& chain, const Record& record, const Grant& grant) {
  const IgnoredLoss ignored = ignored_loss(record, grant);
  if (ignored.written == kNoEvent) return;
  const Event& notified = record.event(ignored.notified);
  const std::string_view how = notified.kind == Kind::held_returned
                                   ? "held() returned false"
                                   : loss_reason_name(notified.loss_reason());
  chain.add(ignored.notified, weight::kIndirect,
            fmt::format("{} learned that it had lost {} ({}) but sent a write anyway at {}{}",
                        record.actor(grant.actor), record.resource(grant.resource), how,
                        seconds(record.event(ignored.written).at),
                        ignored.refused ? ", which fencing rejected" : ""));
}

// Adds the faults that delayed an acquire, and explains any keys that it lost before returning.
void add_delayed_acquire(Chain& chain, const Record& record, const Grant& grant) {
  add_effects(chain, record, {{grant.actor}, {}, grant.called.event, grant.returned.event},
              weight::kFault);
  std::size_t held = 0;
  const std::vector<NodeId> nodes = voters(record, grant);
  for (const NodeId node : nodes) {
    if (record.own_key_at(node, grant, grant.returned.event) != nullptr) ++held;
  }
  if (held < grant.setup->quorum) add_key_loss(chain, record, grant, nodes, grant.returned.event);
}

// Explains a grant whose key was accepted by a former master after a failover. Returns the lock's
// current masters.
std::vector<NodeId> add_stale_master_keys(Chain& chain, const Record& record, const Grant& grant) {
  std::vector<NodeId> masters = record.masters(*grant.setup, grant.returned.event);
  for (const StoredKey& stored : record.keys) {
    if (stored.grant != grant.index || stored.set.event >= grant.returned.event) continue;
    chain.add_decisive(Mechanism::lost_in_failover, stored.set.event,
                       fmt::format("{} stored {}'s key, though {} was the master by then",
                                   record.node(stored.node), record.actor(grant.actor),
                                   listed_nodes(record.history, masters)));
  }
  add_sentinel_partitions(chain, record, grant.actor, grant.returned.event);
  return masters;
}

// Explains a holder that was still waiting for the guarded resource when the second client acquired
// the lock.
void add_hung_access(Chain& chain, const Record& record, const Grant& holder, EventIndex entered) {
  EventIndex sent = kNoEvent;
  for (EventIndex i = holder.returned.event; i < entered; ++i) {
    const Event& e = record.event(i);
    if (e.actor != holder.actor) continue;
    if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) sent = i;
    if (e.kind == Kind::access_executed || e.kind == Kind::access_returned) sent = kNoEvent;
    if (e.kind == Kind::process_crashed) return;
  }
  if (sent == kNoEvent) return;
  EffectFilter filter{{holder.actor}, {}, 0, entered, entered};
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (node.guarded) filter.nodes.push_back(node.node);
  }
  add_effects(chain, record, filter, weight::kFault);
  chain.add(sent, weight::kIndirect,
            describe(record.history, record.event(sent)) +
                ", and was still waiting for the reply when " +
                record.actor(record.event(entered).actor) + " acquired the lock");
}

// Explains a grant that had too few votes, or needed those of servers within their restart delay.
void add_invalid_quorum(Chain& chain, const Record& record, const Grant& grant) {
  if (!grant.acquired || !record.history.setup.evidence.server_keys) return;
  const std::vector<NodeId> nodes = voters(record, grant);
  if (nodes.size() < grant.setup->quorum && chain.mechanism() == Mechanism::other) {
    chain.mark_decisive(Mechanism::granted_without_quorum, grant.returned.event);
  }
  const auto restart_of = [&](NodeId node) {
    return recent_restart(record, *grant.setup, node, grant.returned.at);
  };
  if (std::ranges::count(nodes, kNoEvent, restart_of) >= std::ptrdiff_t{grant.setup->quorum})
    return;
  for (const NodeId node : nodes) {
    const EventIndex restart = restart_of(node);
    const StoredKey* vote = record.held_at(node, grant.resource, grant.returned.event);
    if (restart == kNoEvent || vote == nullptr || vote->set.event < restart) continue;
    std::string_view why;
    for (const Kind kind : {Kind::clock_stepped, Kind::clock_rate}) {
      const EventIndex clock = record.previous({kind, 0, node}, vote->set.event);
      if (clock == kNoEvent || record.event(clock).clock_change() <= 0) continue;
      if (chain.is_unnecessary(clock) || (kind == Kind::clock_stepped && clock < restart)) continue;
      chain.add_effect(clock, weight::kFault);
      why = ": the clock error had inflated its uptime";
    }
    chain.add(
        vote->set.event, weight::kKeyLoss,
        fmt::format("{} voted for {} only {} into its restart delay of {}{}", record.node(node),
                    record.actor(grant.actor), span(vote->set.at - record.event(restart).at),
                    span(grant.setup->restart_delay), why));
  }
}

}  // namespace

EventIndex index_after(const Record& record, history::Nanos at) {
  const auto& events = record.history.events;
  return static_cast<EventIndex>(std::ranges::upper_bound(events, at, {}, &Event::at) -
                                 events.begin());
}

EventIndex recent_restart(const Record& record, const history::LockSetup& lock, NodeId node,
                          history::Nanos now) {
  const EventIndex start = record.previous({Kind::node_started, 0, node}, index_after(record, now));
  if (start == kNoEvent || record.event(start).incarnation() <= 1) return kNoEvent;
  return now - record.event(start).at < lock.restart_delay ? start : kNoEvent;
}

EventIndex violation_index(const Record& record, const Witness& witness) {
  EventIndex index = index_after(record, witness.overlap.begin);
  for (const std::uint32_t event : witness.events) {
    if (event < record.history.events.size()) index = std::max(index, event + 1);
  }
  return index;
}

void add_acquired(Chain& chain, const Record& record, const Grant& grant, int weight) {
  if (!grant.acquired) {
    chain.add(grant.called.event, weight);
    return;
  }
  const bool renewed = grant.renewed_until >= 0;
  const history::Nanos until = renewed ? grant.renewed_until : grant.acquired_until;
  std::string lease;
  if (until >= 0) {
    lease = fmt::format("; {}its lease {} until {}", renewed ? "after renewal, " : "",
                        lease_end_changed(record, grant, until) ? "was due to last" : "was valid",
                        seconds(until));
  }
  chain.add(grant.returned.event, weight, acquired_text(record, grant, lease));
}

void trace_two_holders(Chain& chain, const Record& record, const Witness& witness,
                       int late_write_weight) {
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  if (first == nullptr || second == nullptr || !second->acquired) return;
  add_acquired(chain, record, *first, weight::kAcquire);
  const std::string other = record.actor(first->actor);
  const check::Interval section = first->section;
  const history::Nanos entered = second->returned.at;
  std::string tail;
  if (section.begin <= entered && entered < section.end) {
    tail = fmt::format(" while {} was still in its critical section", other);
  }
  chain.add(second->returned.event, weight::kViolation, acquired_text(record, *second, tail));
  std::vector<NodeId> nodes = voters(record, *second);
  if (nodes.empty()) nodes = add_stale_master_keys(chain, record, *second);
  add_key_loss(chain, record, *first, nodes, second->returned.event);
  add_delayed_acquire(chain, record, *second);
  add_invalid_quorum(chain, record, *first);
  add_invalid_quorum(chain, record, *second);
  if (first->resource != second->resource)
    chain.mark_decisive(Mechanism::different_locks, second->returned.event);
  add_effects(chain, record, {{first->actor}, {}, first->called.event, second->returned.event},
              weight::kIndirect);
  if (first->window_end != kNoEvent && first->window_end < second->returned.event) {
    const Kind ended = record.event(first->window_end).kind;
    if (ended == Kind::valid_until_reached || ended == Kind::loss_notified) {
      chain.add(first->window_end, weight::kContext);
    }
  }
  add_hung_access(chain, record, *first, second->returned.event);
  add_ignored_loss(chain, record, *first);
  add_aftermath(chain, record, *first, *second, late_write_weight);
}

void trace_client(Chain& chain, const Record& record, const Witness& witness) {
  const EventIndex violation = violation_index(record, witness);
  const Grant* grant = record.grant(witness.first_grant);
  EffectFilter filter{{witness.first_actor}, {}, 0, violation};
  if (witness.second_actor != 0) filter.actors.push_back(witness.second_actor);
  if (grant != nullptr) {
    add_acquired(chain, record, *grant, weight::kAcquire);
    chain.add(grant->called.event, weight::kFiller);
    for (const EventIndex index : {grant->release_called.event, grant->lost.event,
                                   grant->window_end, grant->release_returned.event}) {
      if (index != kNoEvent && index <= violation) chain.add(index, weight::kContext);
    }
    filter.nodes = record.masters(*grant->setup, violation);
  }
  if (witness.node != 0) filter.nodes.push_back(witness.node);
  add_effects(chain, record, filter, weight::kFault);
}

}  // namespace holdfast::report
