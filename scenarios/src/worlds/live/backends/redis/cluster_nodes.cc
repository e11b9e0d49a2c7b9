#include "scenarios/src/worlds/live/backends/redis/cluster_nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <thread>

#include "sim/os/environment_failure.h"
#include "sim/redis/cluster/slots.h"

namespace holdfast::live {

using namespace std::chrono_literals;

void configure_for_cluster(const std::vector<ClusterMember>& members, std::size_t index,
                           Duration node_timeout, RedisOptions& options) {
  options.port = members[index].port;
  options.extra.insert(
      options.extra.end(),
      {"--cluster-enabled", "yes", "--cluster-port", std::to_string(members[index].bus_port),
       "--cluster-node-timeout", std::to_string(node_timeout / 1ms),
       "--cluster-allow-replica-migration", "no", "--rdbcompression", "no"});

  // Write the state that the node would have saved in a running cluster, so that it needs no
  // CLUSTER MEET. A master's node ID and configuration epoch are both its position, counted from 1.
  const auto id = [](std::size_t member) { return fmt::format("{:040x}", member + 1); };
  const auto masters = std::ranges::count_if(members, [](const auto& one) { return !one.master; });
  std::filesystem::create_directories(options.folder);
  std::ofstream file(options.folder / "nodes.conf");
  for (std::size_t i = 0, part = 0; i < members.size(); ++i) {
    const auto& [port, bus_port, master] = members[i];
    file << fmt::format("{} 127.0.0.1:{}@{} {}", id(i), port, bus_port,
                        i == index ? "myself," : "");
    if (master) {
      file << fmt::format("slave {} 0 0 {} connected\n", id(*master), *master + 1);
    } else {
      const auto slots = sim::redis::even_slot_range(part++, static_cast<std::size_t>(masters));
      file << fmt::format("master - 0 0 {} connected {}-{}\n", i + 1, slots.first, slots.last);
    }
  }
  file << fmt::format("vars currentEpoch {} lastVoteEpoch 0\n", members.size());
}

bool is_cluster_up(RedisProcess& node) {
  return node.call({"CLUSTER", "INFO"}).text.find("cluster_state:ok") != std::string::npos;
}

void wait_for_cluster(RedisProcess& node) {
  const Instant end = os::host_now() + 20s;
  while (!is_cluster_up(node)) {
    if (os::host_now() > end) {
      throw os::EnvironmentFailure(node.name() + " did not reach cluster_state:ok within 20 s");
    }
    std::this_thread::sleep_for(10ms);
  }
}

}  // namespace holdfast::live
