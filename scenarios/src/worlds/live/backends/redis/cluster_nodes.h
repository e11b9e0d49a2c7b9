// Starts real servers as a Redis Cluster whose nodes know each other, as in a simulated run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "scenarios/src/worlds/live/backends/redis/redis_process.h"

namespace holdfast::live {

struct ClusterMember {
  std::uint16_t port = 0;
  std::uint16_t bus_port = 0;
  std::optional<std::size_t> master = {};  // For a replica, the index of its master.
};

// Sets the options of members[index] and writes its nodes.conf into options.folder. The masters
// share the slots evenly, in order. Requires Redis 7.0 or later.
void configure_for_cluster(const std::vector<ClusterMember>& members, std::size_t index,
                           Duration node_timeout, RedisOptions& options);

// Returns false while the node replies CLUSTERDOWN. A master does so for its first two seconds.
bool is_cluster_up(RedisProcess& node);
// Waits until is_cluster_up(). Throws EnvironmentFailure after 20 s.
void wait_for_cluster(RedisProcess& node);

}  // namespace holdfast::live
