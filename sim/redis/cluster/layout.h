// The initial configuration of a Redis Cluster: its nodes and their slots.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "reports/history/event.h"
#include "sim/core/sim_time.h"
#include "sim/redis/cluster/slots.h"
#include "sim/redis/defaults.h"

namespace holdfast::sim::redis {

using MemberId = std::uint16_t;  // An index into ClusterLayout::nodes.
inline constexpr MemberId kNoMember = std::numeric_limits<MemberId>::max();

struct ClusterNodeConfig {
  history::NodeId node = 0;
  std::string host = {};  // The host name announced to clients.
  std::uint16_t port = 0;
  MemberId master = kNoMember;        // Set only for a replica.
  std::vector<SlotRange> slots = {};  // Set only for a master.
};

struct ClusterLayout {
  std::vector<ClusterNodeConfig> nodes;
  Duration node_timeout = kDefaultNodeTimeout;  // cluster-node-timeout
};

}  // namespace holdfast::sim::redis
