// What a sentinel finds in its configuration file when it starts.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/core/sim_time.h"

namespace holdfast::sim {

// An address as Redis tells it: in a simulated network a name, on real ports an IP.
struct NodeAddress {
  std::string host = {};
  std::uint16_t port = 0;
  friend bool operator==(const NodeAddress&, const NodeAddress&) = default;
};
// "host port"
inline std::string format_address(const NodeAddress& address) {
  return address.host + " " + std::to_string(address.port);
}

namespace redis {

struct KnownSentinel {
  NodeAddress address;
  std::string id;
};

// As the master and its replicas have renamed it; the first in small letters.
struct RenamedCommand {
  std::string from, to;
};

// One "sentinel monitor" and its parameters, with Redis's defaults.
struct MonitorOptions {
  std::string name;
  NodeAddress master;
  int quorum = 2;
  Duration down_after = std::chrono::seconds(30);
  Duration failover_timeout = std::chrono::minutes(3);
  int parallel_syncs = 1;
  Duration reboot_down_after{};          // a restarted master may be silent so long; 0: off
  std::string user = {}, password = {};  // at the master and its replicas; empty: no AUTH
  std::vector<RenamedCommand> renamed = {};
  std::vector<NodeAddress> replicas = {};  // known from earlier
  std::vector<KnownSentinel> known_sentinels = {};
};

// Monitors nothing: it is no sentinel.
struct SentinelOptions {
  std::vector<MonitorOptions> monitors = {};
  std::string id = {};  // its own, 40 hexadecimal digits
  std::uint64_t seed = 0;
};

}  // namespace redis
}  // namespace holdfast::sim
