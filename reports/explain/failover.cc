#include "reports/explain/failover.h"

#include <fmt/format.h>

#include <algorithm>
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
  const auto& nodes = record.history.setup.nodes;
  return std::none_of(nodes.begin(), nodes.end(),
                      [node](const auto& one) { return one.node == node; });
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
  for (EventIndex i = 0; i < at; ++i) {
    const Event& e = record.event(i);
    const bool stops = e.kind == Kind::node_crashed || e.kind == Kind::node_paused;
    if (stops && e.node == node && end_of_effect(record, i) > at) return true;
  }
  return false;
}

// The Sentinels that could not reach a running master, and the responsible faults.
struct IsolatedMaster {
  NodeId master = 0;
  std::vector<std::string> sentinels = {};
  std::vector<std::uint32_t> faults = {};
};
IsolatedMaster find_isolated_master(const Record& record, EventIndex promoted) {
  IsolatedMaster found{master_before(record, promoted)};
  if (found.master == 0 || is_paused_or_down(record, found.master, promoted)) return found;
  const std::string master = node_name(record.history, found.master);
  for (EventIndex i = 0; i < promoted; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::fault_fired || !fault_mentions(record, e.fault_number(), master)) continue;
    for (std::uint32_t id = 1; id < record.history.nodes.size(); ++id) {
      const auto node = static_cast<NodeId>(id);
      const std::string name = node_name(record.history, node);
      if (!is_sentinel(record, node) || !fault_mentions(record, e.fault_number(), name)) continue;
      found.faults.push_back(static_cast<std::uint32_t>(e.fault_number()));
      if (!contains(found.sentinels, name)) {
        found.sentinels.push_back(name);
      }
    }
  }
  std::sort(found.sentinels.begin(), found.sentinels.end());
  return found;
}

std::string describe_sentinels(const std::vector<std::string>& names) {
  return fmt::format("Sentinel{} {}", names.size() == 1 ? "" : "s", listed(names));
}

// Returns true if the replication stall at `held` lasted until one of `nodes` was promoted.
bool held_until_promotion(const Record& record, const std::vector<NodeId>& nodes, EventIndex held) {
  for (EventIndex i = held; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.kind == Kind::replication_resumed && e.node == record.event(held).node) return false;
    const bool of_lock = contains(nodes, e.node);
    if (e.kind == Kind::node_promoted && of_lock) return true;
  }
  return true;
}

// Names what a demoted master loses in its resync: "key", "last renewals" or "".
std::string lost_in_resync(const Record& record, const Grant& grant, EventIndex demoted) {
  const Event& e = record.event(demoted);
  const auto held = [&](NodeId node) {
    const StoredKey* stored = record.held_at(node, grant.resource, demoted);
    return stored != nullptr && stored->grant == grant.id ? stored : nullptr;
  };
  const auto last_set = [&](const StoredKey& stored) {
    EventIndex last = stored.set;
    for (const StoredKey::Deadline& one : stored.deadlines) {
      if (one.event < demoted) last = one.event;
    }
    return last;
  };
  const StoredKey* own = held(e.node);
  const StoredKey* copied = held(e.master());
  if (own == nullptr) return "";
  if (copied != nullptr) {
    const EventIndex renewed = last_set(*own);
    const bool alone = record.event(renewed).actor != 0 && renewed > last_set(*copied);
    return alone ? "last renewals" : "";
  }
  const Event* end = own->end == kNoEvent ? nullptr : &record.event(own->end);
  const bool dropped = end != nullptr && end->kind == Kind::key_dropped &&
                       end->drop_cause() == history::DropCause::resync;
  return dropped ? "key" : "";
}

bool stops(const Event& e) {
  return e.kind == Kind::node_paused || e.kind == Kind::node_crashed ||
         e.kind == Kind::replication_held;
}

bool was_held(const Record& record, NodeId replica, EventIndex at) {
  for (EventIndex i = 0; i < at; ++i) {
    const Event& e = record.event(i);
    const bool held = e.kind == Kind::replication_held && e.node == replica;
    if (held && end_of_effect(record, i) > at) return true;
  }
  return false;
}

// Returns true if a replica's pause affected the promotion of one of `masters`. For a manual
// promotion only the promoted replica matters, whereas Sentinel could have chosen any replica. The
// pause is irrelevant if replication was stalled anyway.
bool missing_at_promotion(const Record& record, const std::vector<NodeId>& masters,
                          EventIndex pause) {
  const NodeId replica = record.event(pause).node;
  const EventIndex over = std::min<EventIndex>(
      end_of_effect(record, pause), static_cast<EventIndex>(record.history.events.size()));
  for (EventIndex i = pause; i < over; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::node_promoted || !contains(masters, e.node)) continue;
    const bool chosen = e.node == replica || fault_behind(record, i) == 0;
    return chosen && !was_held(record, replica, i);
  }
  return false;
}

}  // namespace

void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   std::string text) {
  if (text.empty()) text = describe(record.history, record.event(promoted));
  if (fault_behind(record, promoted) == 0) {
    const IsolatedMaster why = find_isolated_master(record, promoted);
    if (!why.faults.empty()) {
      text += fmt::format("; {} could not reach {}", describe_sentinels(why.sentinels),
                          node_name(record.history, why.master));
      return chain.add_caused_by(why.faults, promoted, weight, std::move(text));
    }
  }
  chain.add_effects({promoted}, weight, std::move(text));
}

void add_failover(Chain& chain, const Record& record, const std::vector<NodeId>& nodes,
                  EventIndex index) {
  std::vector<NodeId> old;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    if (!contains(nodes, e.node)) continue;
    if (e.kind == Kind::node_promoted) add_promotion(chain, record, i, weight::kIndirect);
    if (e.kind != Kind::master_changed) continue;
    chain.add(i, weight::kContext);
    old.push_back(e.address());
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
    const bool missed =
        (e.kind == Kind::replication_held && held_until_promotion(record, nodes, i)) ||
        (e.kind == Kind::node_paused && missing_at_promotion(record, nodes, i));
    if ((of_replica && missed) || (died && is_old(e.node))) chain.add_effect(i, weight::kFault);
  }
}

void add_demotions(Chain& chain, const Record& record, const Grant& grant, EventIndex index) {
  const history::LockSetup* lock = record.lock(grant.resource);
  for (EventIndex i = grant.returned; i < index && lock != nullptr; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::node_demoted) continue;
    const std::vector<NodeId> masters = record.masters(*lock, i);
    if (!contains(masters, e.node)) continue;
    const std::string lost = lost_in_resync(record, grant, i);
    if (lost.empty()) continue;
    chain.add_effects(
        {i}, weight::kKeyLoss,
        fmt::format("{}: the resync from {} discarded {}'s {}", describe(record.history, e),
                    node_name(record.history, e.master()), actor_name(record.history, grant.actor),
                    lost));
    for (EventIndex before = 0; before < i; ++before) {
      const Event& promoted = record.event(before);
      if (promoted.kind != Kind::node_promoted || promoted.node != e.node) continue;
      add_promotion(chain, record, before, weight::kFault);
    }
  }
}

std::vector<EventIndex> sentinel_partitions(const Record& record, history::ActorId client,
                                            EventIndex index) {
  std::vector<EventIndex> partitions;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool describe_link = e.kind == Kind::link_down || e.kind == Kind::link_up;
    if (!describe_link || e.actor != client || !is_sentinel(record, e.node)) continue;
    std::erase_if(partitions, [&](EventIndex cut) { return record.event(cut).node == e.node; });
    if (e.kind == Kind::link_down) partitions.push_back(i);
  }
  return partitions;
}

void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index) {
  const std::vector<EventIndex> partitions = sentinel_partitions(record, client, index);
  std::vector<std::string> sentinels;
  sentinels.reserve(partitions.size());
  for (const EventIndex cut : partitions) {
    sentinels.push_back(node_name(record.history, record.event(cut).node));
  }
  std::sort(sentinels.begin(), sentinels.end());
  chain.add_effects(partitions, weight::kFault,
                    fmt::format("{} could not reach {} to discover the new master",
                                actor_name(record.history, client), describe_sentinels(sentinels)));
}

std::vector<EventIndex> replica_outages(const Record& record, const Grant& grant,
                                        const std::vector<NodeId>& masters, EventIndex end) {
  const history::LockSetup* lock = record.lock(grant.resource);
  if (lock == nullptr || lock->replicas == 0) return {};
  std::vector<NodeId> replicas;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (contains(masters, node.replica_of)) replicas.push_back(node.node);
  }
  std::vector<EventIndex> found;
  std::vector<NodeId> paused;
  for (EventIndex i = 0; i < end; ++i) {
    const Event& e = record.event(i);
    if (!stops(e) || !contains(replicas, e.node) || end_of_effect(record, i) < end) continue;
    found.push_back(i);
    if (!contains(paused, e.node)) paused.push_back(e.node);
  }
  const std::size_t following = replicas.size() - paused.size();
  if (following >= static_cast<std::size_t>(lock->replicas)) return {};
  return found;
}

}  // namespace holdfast::report
