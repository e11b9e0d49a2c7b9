#include "reports/check/index/replication_roles.h"

#include <algorithm>

namespace holdfast::check {

void ReplicationRoles::read(const history::Event& event) {
  using enum history::Kind;
  if (!have_changed() && event.is(node_promoted, node_demoted, master_changed)) {
    moves_slots_ = std::ranges::count(history_.events, slot_moved, &history::Event::kind) > 0;
  }

  if (event.is(node_promoted)) master_of_[event.node] = 0;
  if (event.is(node_demoted)) master_of_[event.node] = event.master();
  if (event.is(master_changed)) {
    NodeId& master = directed_to_.try_emplace(event.address(), event.address()).first->second;
    if (event.keeps_connections() && !crashed_.contains(master)) former_masters_.insert(master);
    master = event.node;
    former_masters_.erase(master);
  }
  if (event.is(node_crashed)) {
    crashed_.insert(event.node);
    former_masters_.erase(event.node);
  }
  if (event.is(node_started)) crashed_.erase(event.node);
}

history::NodeId ReplicationRoles::first_master(NodeId node) const {
  while (true) {
    const auto found = std::ranges::find(setup_.nodes, node, &history::NodeSetup::node);
    if (found == setup_.nodes.end() || found->replica_of == 0) return node;
    node = found->replica_of;
  }
}

bool ReplicationRoles::are_settled() const {
  if (!have_changed()) return true;
  if (moves_slots_) return false;
  return std::ranges::all_of(setup_.nodes, [this](const history::NodeSetup& server) {
    const NodeId group = first_master(server.node);
    const NodeId master = directed_to_.contains(group) ? directed_to_.at(group) : group;
    const NodeId followed =
        master_of_.contains(server.node) ? master_of_.at(server.node) : server.replica_of;
    if (server.node == master) return followed == 0;
    return followed == master || crashed_.contains(server.node);
  });
}

}  // namespace holdfast::check
