#include "scenarios/src/worlds/common/cluster_routing.h"

#include <map>
#include <utility>
#include <vector>

namespace holdfast::worlds {

using history::Event;
using history::Kind;
using history::NodeId;

namespace {

class ClusterRouting {
 public:
  // Starts from the configured masters, and with each lock at its first address.
  ClusterRouting(const model::Scenario& scenario, history::History& history)
      : events_(history.events), infers_migration_(!history.setup.claims.plain_keys) {
    const auto id = [&](const std::string& name) {
      return static_cast<NodeId>(history.nodes.find(name));
    };

    for (const model::ServerSpec& server : scenario.servers) {
      nodes_[id(server.name)] = {id(first_master(scenario, server.name)),
                                 server.replica_of.empty()};
      if (server.replica_of.empty()) masters_[id(server.name)] = id(server.name);
    }
    for (const auto& lock : history.setup.locks) locks_[lock.resource].address = lock.nodes[0];
  }

  void add(const Event& event) {
    if (event.is(Kind::key_set, Kind::key_ttl_changed, Kind::key_deleted)) infer_from(event);
    append(event);
    if (!event.is(Kind::node_demoted)) return;
    const Node& winner = nodes_[event.master()];
    if (winner.is_master && masters_[winner.address] == event.node) {
      append(
          Event{.at = event.at, .kind = Kind::master_changed, .node = event.master()}.set_address(
              winner.address));
    }
  }

 private:
  // Appends the routing changes that a write proves, because it may precede their own events.
  void infer_from(const Event& write) {
    const Node& node = nodes_[write.node];
    const auto inferred = [&](Kind kind) {
      return Event{.at = write.at, .kind = kind, .node = write.node};
    };

    // Only a master accepts a client's write.
    if (write.actor != 0 && !node.is_master) {
      append(inferred(Kind::node_promoted));
      append(inferred(Kind::master_changed).set_address(node.address));
    }

    // A key that a client sets on a master, or that a migration copies there, shows its slot's
    // owner.
    if (write.kind != Kind::key_set || masters_[node.address] != write.node) return;
    Lock& lock = locks_[write.resource];
    const bool migrated = infers_migration_ && write.token == lock.token;
    if (write.actor == 0 && !migrated) return;
    lock.token = write.token;
    Event moved = inferred(Kind::slot_moved).set_address(node.address);
    moved.resource = write.resource;
    append(moved);
  }

  // Appends the event, unless it is a routing change that has already happened.
  void append(Event event) {
    if (event.is(Kind::node_promoted) && std::exchange(nodes_[event.node].is_master, true)) return;
    if (event.is(Kind::master_changed) &&
        std::exchange(masters_[event.address()], event.node) == event.node) {
      return;
    }
    if (event.is(Kind::slot_moved) &&
        std::exchange(locks_[event.resource].address, event.address()) == event.address()) {
      return;
    }

    if (event.is(Kind::node_demoted)) nodes_[event.node].is_master = false;
    event.seq = static_cast<std::uint32_t>(events_.size());
    events_.push_back(event);
  }

  struct Node {
    NodeId address = 0;  // The replication group.
    bool is_master = false;
  };
  struct Lock {
    NodeId address = 0;
    history::TokenId token = 0;  // The latest value. A migration copies it.
  };
  std::vector<Event>& events_;
  const bool infers_migration_;  // With plain keys, the fault itself records the migration.
  std::map<NodeId, Node> nodes_;
  std::map<NodeId, NodeId> masters_;  // By address.
  std::map<history::ResourceId, Lock> locks_;
};

}  // namespace

void follow_cluster_routing(const model::Scenario& scenario, history::History& history) {
  if (!scenario.cluster) return;
  ClusterRouting routing(scenario, history);
  for (const Event& event : std::exchange(history.events, {})) routing.add(event);
}

}  // namespace holdfast::worlds
