#include "scenarios/src/worlds/live/backends/redis/write_outage_watcher.h"

#include <cstdlib>
#include <sstream>

#include "scenarios/src/worlds/live/backends/redis/cluster_nodes.h"
#include "scenarios/src/worlds/live/backends/redis/command_connection.h"

namespace holdfast::live {

using namespace std::chrono_literals;

namespace {

constexpr Duration kPeriod = 10ms;

// Returns true if the server is a master that rejects writes because of min-replicas-to-write.
bool lacks_replicas(RedisProcess& server, int min_replicas) {
  if (min_replicas == 0) return false;
  const std::string info = server.call({"INFO", "replication"}).text;
  const std::string good = info_field(info, "min_slaves_good_slaves");
  return info_field(info, "role") == "master" && std::atoi(good.c_str()) < min_replicas;
}

// A manual failover pauses the master's writes for up to five seconds. In Redis 7, the only
// sign of this is a blocked client whose command is not WAIT.
bool has_paused_writes(RedisProcess& server) {
  std::istringstream clients(server.call({"CLIENT", "LIST"}).text);
  for (std::string line; std::getline(clients, line);) {
    if (line.find(" flags=b") != line.npos && line.find(" cmd=wait") == line.npos) return true;
  }
  return false;
}

}  // namespace

WriteOutageWatcher::WriteOutageWatcher(const model::Scenario& scenario, TestCluster& cluster,
                                       LiveHistory& history, const history::History& names)
    : cluster_(cluster), history_(history), names_(names) {
  for (const auto& server : scenario.servers) {
    if (server.min_replicas_to_write > 0 || scenario.cluster) {
      servers_.push_back({server.name, server.min_replicas_to_write, scenario.cluster.has_value()});
    }
  }
}

void WriteOutageWatcher::poll() {
  const Instant now = os::host_now();
  if (now - last_poll_ < kPeriod) return;
  last_poll_ = now;

  for (Watched& server : servers_) {
    RedisProcess& process = cluster_.server(server.name);
    if (!process.is_responsive()) continue;

    const bool rejects =
        lacks_replicas(process, server.min_replicas) ||
        (server.in_cluster && (!is_cluster_up(process) || has_paused_writes(process)));
    if (rejects == server.rejects_writes) continue;

    server.rejects_writes = rejects;
    history::Event event;
    event.kind = history::Kind::node_impaired;
    event.node = static_cast<history::NodeId>(names_.nodes.find(server.name));
    event.set_impaired(server.rejects_writes);
    history_.add(os::host_now(), event);
  }
}

}  // namespace holdfast::live
