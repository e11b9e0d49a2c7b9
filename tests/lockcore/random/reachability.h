// Replays the fault events of a history to track which clients can reach which nodes.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "reports/check/index/timeline.h"

namespace holdfast::check {

class Reachability {
 public:
  // Restores the initial topology, with all nodes running and connected.
  void reset(const history::History& history);
  // Applies the next event and returns true if the state changed. A client's first command on a new
  // master counts as a change, because it shows that the client has discovered the master.
  bool apply(const Event& event);

  bool runs(ActorId actor) const { return paused_[actor] == 0; }
  // Returns true if the node is running and its link to the client is healthy.
  bool reaches(ActorId actor, NodeId node) const {
    return node < nodes_ && down_[node] == 0 && is_link_up(actor, node) && is_link_up(0, node);
  }
  // Returns true if the link is healthy. A delay of up to half the request timeout is acceptable.
  bool is_link_up(ActorId actor, NodeId node) const {
    const Link& link = links_[actor * nodes_ + node];
    return !link.partitioned && link.delay <= max_delay_;
  }
  // Returns true if the node has restarted, and its clock may show less than `uptime` since then.
  bool restarted_within(NodeId node, Nanos uptime, Nanos now) const {
    return restarted_[node] >= 0 && (now - restarted_[node] < uptime || clock_behind_[node] != 0);
  }
  bool is_master(NodeId node) const { return master_[node] == 0; }
  // Returns the number of replicas that follow `master` without delay.
  int replicas(NodeId master) const;
  // Returns the node that currently serves the lock's address number `index`.
  NodeId node_at(const history::LockSetup& lock, std::size_t index) const {
    const auto moved = moved_to_.find(lock.resource);
    return node_at_[moved == moved_to_.end() ? lock.nodes[index] : moved->second];
  }

 private:
  bool set(std::uint8_t& flags, std::uint8_t flag, bool on);
  bool apply_link(const Event& event);
  bool apply_role(const Event& event);

  std::size_t nodes_ = 0;
  std::vector<std::uint8_t> paused_;  // One bit per PauseScope for each actor.
  std::vector<std::uint8_t> down_;    // The kCrashed and kPaused bits of each node.
  struct Stream {                     // A replication link. It matches in either direction.
    NodeId replica = 0;
    NodeId master = 0;  // 0 matches any master.
    bool is_between(NodeId node, NodeId other) const {
      return (replica == node && (master == 0 || master == other)) ||
             (replica == other && master == node);
    }
  };
  std::vector<Stream> stalled_;
  std::vector<Stream> delayed_;  // No event says when these have caught up.
  struct Link {
    bool partitioned = false;
    Nanos delay =
        0;  // The sum of all impairments. Any other than a known delay exceeds max_delay_.
  };
  std::vector<Link> links_;  // Indexed by actor (0 for all) and node.
  Nanos max_delay_ = 0;
  std::vector<Nanos> restarted_;  // When each node last restarted, or -1.
  std::vector<std::uint8_t> clock_behind_;
  std::vector<NodeId> master_;             // The master of each node, or 0 if the node is a master.
  std::vector<NodeId> node_at_;            // The node that currently serves each address.
  std::map<ResourceId, NodeId> moved_to_;  // The address of each lock whose slot has migrated.
  // Indexed like links_. Set while the client has not yet reached a new master.
  std::vector<std::uint8_t> undiscovered_;
};

}  // namespace holdfast::check
