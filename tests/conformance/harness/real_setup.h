// Sets up Redis Cluster and Sentinel on real servers.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string_view>
#include <vector>

#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "tests/conformance/harness/case.h"

namespace holdfast::conformance {

struct ClusterServer {
  live::RedisProcess* redis = nullptr;
  std::uint16_t bus_port = 0;
  live::RedisProcess* master = nullptr;  // Null unless this server is a replica.
};

// Assigns the slots evenly to the masters and waits until all nodes agree. Throws
// os::EnvironmentFailure on timeout.
void form_cluster(const std::vector<ClusterServer>& servers);

// Writes the configuration of a Sentinel that monitors "mymaster".
void write_sentinel_file(const std::filesystem::path& file, const SentinelPlan& plan,
                         std::uint16_t master_port);
// Waits until each Sentinel has discovered the other Sentinels and all replicas.
void wait_for_discovery(const std::vector<live::RedisProcess*>& sentinels, std::size_t replicas);

}  // namespace holdfast::conformance
