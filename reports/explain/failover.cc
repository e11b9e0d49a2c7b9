#include "reports/explain/failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "reports/explain/effects.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::NodeId;

// Sentinels are the nodes that Setup::nodes does not list.
bool is_sentinel(const Record& record, NodeId node) {
  return std::ranges::count(record.history.setup.nodes, node, &history::NodeSetup::node) == 0;
}

// Returns the master that the promoted replica replaces, or 0 if it is unknown.
NodeId master_before(const Record& record, EventIndex promoted) {
  NodeId first = 0;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (node.node == record.event(promoted).node) first = node.replica_of;
  }
  NodeId master = first;
  for (EventIndex i = 0; i < promoted; ++i) {
    const Event& e = record.event(i);
    if (e.kind == Kind::master_changed && e.address() == first) master = e.node;
  }
  return master;
}

bool is_paused_or_down(const Record& record, NodeId node, EventIndex at) {
  return is_active(record, {Kind::node_crashed, 0, node}, at) ||
         is_active(record, {Kind::node_paused, 0, node}, at);
}

// The Sentinels that could not reach a running master, and the responsible faults.
struct IsolatedMaster {
  NodeId master = 0;
  std::set<std::string> sentinels = {};
  std::set<std::uint32_t> faults = {};
};
IsolatedMaster find_isolated_master(const Record& record, EventIndex promoted) {
  IsolatedMaster found{master_before(record, promoted)};
  if (found.master == 0 || is_paused_or_down(record, found.master, promoted)) return found;
  for (EventIndex i = 0; i < promoted; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::fault_fired) || e.peer() != found.master || !is_sentinel(record, e.node))
      continue;
    found.faults.insert(static_cast<std::uint32_t>(e.fault_number()));
    found.sentinels.insert(record.node(e.node));
  }
  return found;
}

std::string describe_sentinels(const std::set<std::string>& names) {
  return fmt::format("Sentinel{} {}", names.size() == 1 ? "" : "s",
                     listed({names.begin(), names.end()}));
}

// Returns the first promotion of one of `nodes` after `index`, or kNoEvent.
EventIndex next_promotion(const Record& record, const std::vector<NodeId>& nodes,
                          EventIndex index) {
  EventIndex first = kNoEvent;
  for (const NodeId node : nodes)
    first = std::min(first, record.next({Kind::node_promoted, 0, node}, index));
  return first;
}

// Names what a demoted master loses in its resync: "key", "last renewals" or "".
std::string lost_in_resync(const Record& record, const Grant& grant, EventIndex demoted) {
  const Event& e = record.event(demoted);
  const StoredKey* own = record.own_key_at(e.node, grant, demoted);
  const StoredKey* copied = record.own_key_at(e.master(), grant, demoted);
  if (own == nullptr) return "";
  if (copied != nullptr) {
    const EventIndex renewed = record.deadline_before(*own, demoted).opened;
    const bool alone = record.event(renewed).actor != 0 &&
                       renewed > record.deadline_before(*copied, demoted).opened;
    return alone ? "last renewals" : "";
  }
  const Event* end = !own->removed.happened() ? nullptr : &record.event(own->removed.event);
  const bool dropped = end != nullptr && end->kind == Kind::key_dropped &&
                       end->drop_cause() == history::DropCause::resync;
  return dropped ? "key" : "";
}

// Returns true if a replica's pause affected the promotion of one of `masters`. For a manual
// promotion only the promoted replica matters, whereas Sentinel could have chosen any replica. The
// pause is irrelevant if replication was stalled anyway.
bool missing_at_promotion(const Record& record, const std::vector<NodeId>& masters,
                          EventIndex pause) {
  const NodeId replica = record.event(pause).node;
  const EventIndex promoted = next_promotion(record, masters, pause);
  if (promoted >= end_of_effect(record, pause)) return false;
  const bool chosen = record.event(promoted).node == replica || fault_behind(record, promoted) == 0;
  return chosen && !is_active(record, {Kind::replication_held, 0, replica}, promoted);
}

}  // namespace

void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   std::string text) {
  if (promoted == kNoEvent) return;
  if (text.empty()) text = describe(record.history, record.event(promoted));
  if (fault_behind(record, promoted) == 0) {
    const IsolatedMaster why = find_isolated_master(record, promoted);
    if (!why.faults.empty()) {
      text += fmt::format("; {} could not reach {}", describe_sentinels(why.sentinels),
                          record.node(why.master));
      return chain.add_caused_by(why.faults, promoted, weight, std::move(text));
    }
  }
  chain.add_effects({promoted}, weight, std::move(text));
}

void add_failover(Chain& chain, const Record& record, const std::vector<NodeId>& nodes,
                  EventIndex index) {
  std::vector<NodeId> old;
  for (const NodeId node : nodes) {
    add_promotion(chain, record, record.previous({Kind::node_promoted, 0, node}, index),
                  weight::kIndirect);
    const EventIndex changed = record.previous({Kind::master_changed, 0, node}, index);
    if (changed == kNoEvent) continue;
    chain.add(changed, weight::kContext);
    old.push_back(record.event(changed).address());
  }
  // Every lagging replica is a cause, because an up-to-date one could have been promoted with the
  // key.
  const auto is_old = [&old](NodeId node) { return contains(old, node); };
  const auto& servers = record.history.setup.nodes;
  for (EventIndex i = 0; i < index && !old.empty(); ++i) {
    const Event& e = record.event(i);
    const bool died = e.kind == Kind::node_crashed || e.kind == Kind::node_paused;
    const bool of_replica = std::any_of(servers.begin(), servers.end(), [&](const auto& server) {
      return server.node == e.node && is_old(server.replica_of);
    });
    const bool missed = (e.kind == Kind::replication_held &&
                         next_promotion(record, nodes, i) <= end_of_effect(record, i)) ||
                        (e.kind == Kind::node_paused && missing_at_promotion(record, nodes, i));
    if ((of_replica && missed) || (died && is_old(e.node))) chain.add_effect(i, weight::kFault);
  }
}

void add_demotions(Chain& chain, const Record& record, const Grant& grant, EventIndex index) {
  for (EventIndex i = grant.returned.event; i < index; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::node_demoted || record.next({e.kind, 0, e.node}, i) < index) continue;
    const std::vector<NodeId> masters = record.masters(*grant.setup, i);
    if (!contains(masters, e.node)) continue;
    const std::string lost = lost_in_resync(record, grant, i);
    if (lost.empty()) continue;
    chain.add_effects(
        {i}, weight::kKeyLoss,
        fmt::format("{}: the resync from {} discarded {}'s {}", describe(record.history, e),
                    record.node(e.master()), record.actor(grant.actor), lost));
    chain.mark_decisive(Mechanism::lost_in_failover, i);
    add_promotion(chain, record, record.previous({Kind::node_promoted, 0, e.node}, i),
                  weight::kFault);
  }
}

std::vector<EventIndex> sentinel_partitions(const Record& record, history::ActorId client,
                                            EventIndex index) {
  std::vector<EventIndex> partitions;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool on_link = e.kind == Kind::link_down || e.kind == Kind::link_up;
    if (!on_link || e.actor != client || !is_sentinel(record, e.node)) continue;
    std::erase_if(partitions, [&](EventIndex cut) { return record.event(cut).node == e.node; });
    if (e.kind == Kind::link_down) partitions.push_back(i);
  }
  return partitions;
}

void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index) {
  const std::vector<EventIndex> partitions = sentinel_partitions(record, client, index);
  std::set<std::string> sentinels;
  for (const EventIndex cut : partitions) {
    sentinels.insert(record.node(record.event(cut).node));
  }
  chain.add_effects(partitions, weight::kFault,
                    fmt::format("{} could not reach {} to discover the new master",
                                record.actor(client), describe_sentinels(sentinels)));
}

std::vector<EventIndex> replica_outages(const Record& record, const Grant& grant,
                                        const std::vector<NodeId>& masters, EventIndex end) {
  if (grant.setup->replicas == 0) return {};
  std::vector<NodeId> replicas;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (contains(masters, node.replica_of)) replicas.push_back(node.node);
  }
  std::vector<EventIndex> found;
  std::vector<NodeId> paused;
  for (EventIndex i = 0; i < end; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::node_paused, Kind::node_crashed, Kind::replication_held)) continue;
    if (!contains(replicas, e.node) || end_of_effect(record, i) < end) continue;
    found.push_back(i);
    if (!contains(paused, e.node)) paused.push_back(e.node);
  }
  const std::size_t following = replicas.size() - paused.size();
  if (following >= static_cast<std::size_t>(grant.setup->replicas)) return {};
  return found;
}

}  // namespace holdfast::report
