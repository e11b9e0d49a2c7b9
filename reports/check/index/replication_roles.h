// Follows which servers are masters, to tell when a failover is over.
#pragma once

#include <map>
#include <set>

#include "reports/history/history.h"

namespace holdfast::check {

class ReplicationRoles {
 public:
  explicit ReplicationRoles(const history::History& history) : history_(history) {}

  // Notes a change of roles, or the crash or start of a server. Ignores other events.
  void read(const history::Event& event);

  // Returns true if no role has changed, or if in each replication group the clients are directed
  // to a master that all other running servers replicate. Roles never settle in a run
  // that moves a cluster slot: a promoted replica may not know of that, and claim the slot too.
  bool are_settled() const;
  // Returns the first master of a group in which clients may still be connected to a server that
  // has lost its host name, or 0. Once the roles have settled, that server is a replica.
  history::NodeId group_with_former_master() const {
    return former_masters_.empty() ? 0 : first_master(*former_masters_.begin());
  }

 private:
  using NodeId = history::NodeId;
  bool have_changed() const { return !master_of_.empty() || !directed_to_.empty(); }
  NodeId first_master(NodeId node) const;

  const history::History& history_;
  const history::Setup& setup_ = history_.setup;
  bool moves_slots_ = false;  // Is set at the first change of roles.
  // These record only the changes since the start of the run.
  std::map<NodeId, NodeId> master_of_;    // 0 for a node that is a master.
  std::map<NodeId, NodeId> directed_to_;  // By the group's first master.
  std::set<NodeId> crashed_;
  std::set<NodeId> former_masters_;  // They have lost their host name, but not their connections.
};

}  // namespace holdfast::check
