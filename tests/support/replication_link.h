// Injects faults into the simulated link from one replica to one master.
#pragma once

#include "sim/core/network.h"

namespace holdfast::sim {

// Passing false to any function heals every fault of the link.
struct ReplicationLink {
  Network& network;
  history::NodeId replica;
  history::NodeId master;

  void hold_stream(bool on) const { set(on, Direction::to_client, PartitionMode::buffer); }
  void hold_acks(bool on) const { set(on, Direction::to_server, PartitionMode::buffer); }
  void hold(bool on) const { set(on, Direction::both, PartitionMode::buffer); }
  void refuse(bool on) const { set(on, Direction::both, PartitionMode::refuse); }

  void set(bool on, Direction direction, PartitionMode mode) const {
    if (!on) return network.heal(node_actor(replica), master);
    network.partition(node_actor(replica), master, direction, mode);
  }
};

}  // namespace holdfast::sim
