// Replays the fault events of a history to track which clients can reach which nodes.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/check/timeline.h"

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
    return node < nodes_ && down_[node] == 0 && links_[actor * nodes_ + node] == 0 &&
           links_[node] == 0;
  }
  bool is_master(NodeId node) const { return master_[node] == 0; }
  // Returns the number of replicas that follow `master` without delay.
  int replicas(NodeId master) const;
  NodeId node_at(NodeId address) const { return node_at_[address]; }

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
  // Indexed by actor (0 for all) and node. Holds kPartitioned, plus kImpaired per active
  // impairment.
  std::vector<std::uint8_t> links_;
  std::vector<NodeId> master_;   // The master of each node, or 0 if the node is a master.
  std::vector<NodeId> node_at_;  // The node that currently serves each address.
  // Indexed like links_. Set while the client has not yet reached a new master.
  std::vector<std::uint8_t> undiscovered_;
};

}  // namespace holdfast::check
