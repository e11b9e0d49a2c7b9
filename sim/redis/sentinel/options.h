// The initial configuration of a sentinel, equivalent to sentinel.conf.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/core/sim_time.h"
#include "sim/redis/defaults.h"

namespace holdfast::sim {

// A server address. The host is a node name in a simulation and an IP address on real ports.
struct NodeAddress {
  std::string host = {};
  std::uint16_t port = 0;
  friend bool operator==(const NodeAddress&, const NodeAddress&) = default;
};
inline std::string format_address(const NodeAddress& address) {
  return address.host + " " + std::to_string(address.port);
}

namespace redis {

// A rename-command entry for the monitored servers. `from` is in lower case.
struct RenamedCommand {
  std::string from, to;
};

// One "sentinel monitor" and its parameters, with Redis's defaults.
struct MonitorOptions {
  std::string name;
  NodeAddress master;
  int quorum = 2;
  Duration down_after = kDefaultDownAfter;
  Duration failover_timeout = kDefaultFailoverTimeout;
  int parallel_syncs = kDefaultParallelSyncs;
  Duration reboot_down_after{};          // master-reboot-down-after-period; zero disables it.
  std::string user = {}, password = {};  // For the monitored servers. No password means no AUTH.
  std::vector<RenamedCommand> renamed = {};
  std::vector<NodeAddress> replicas = {};  // The known-replica entries.
  std::vector<NodeAddress> known_sentinels = {};
};

// A server runs in Sentinel mode if `monitors` is not empty.
struct SentinelOptions {
  std::vector<MonitorOptions> monitors = {};
};

}  // namespace redis
}  // namespace holdfast::sim
