#include "tests/conformance/harness/real_setup.h"

#include <fstream>
#include <functional>
#include <string>

#include "sim/os/environment_failure.h"
#include "sim/redis/cluster/slots.h"

namespace holdfast::conformance {
namespace {

void wait_until(const std::string& what, const std::function<bool()>& holds) {
  const Instant end = os::host_now() + 20s;
  while (!holds()) {
    if (os::host_now() > end) throw os::EnvironmentFailure("timed out waiting for " + what);
    const timespec nap{0, 10'000'000};
    nanosleep(&nap, nullptr);
  }
}

void require_ok(live::RedisProcess& server, const Command& command) {
  const Reply reply = server.call(command);
  if (!reply.is_ok())
    throw os::EnvironmentFailure(server.name() +
                                 " rejected a cluster setup command: " + reply.text);
}

std::size_t count(std::string_view text, std::string_view part) {
  std::size_t found = 0;
  for (std::size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++found;
  return found;
}

}  // namespace

void form_cluster(const std::vector<ClusterServer>& servers) {
  std::size_t replicas = 0;
  for (const ClusterServer& server : servers) replicas += server.master == nullptr ? 0 : 1;
  const std::size_t masters = servers.size() - replicas;
  for (std::size_t i = 0; i < servers.size(); ++i) {
    live::RedisProcess& redis = *servers[i].redis;
    require_ok(redis, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)});
    if (i < masters) {
      const auto [first, last] = sim::redis::even_slot_range(i, masters);
      require_ok(redis, {"CLUSTER", "ADDSLOTSRANGE", std::to_string(first), std::to_string(last)});
    }
    for (std::size_t j = 0; j < i; ++j) {
      require_ok(redis, {"CLUSTER", "MEET", "127.0.0.1", std::to_string(servers[j].redis->port()),
                         std::to_string(servers[j].bus_port)});
    }
  }
  const auto everywhere = [&](std::string_view part, std::size_t times) {
    for (const ClusterServer& server : servers) {
      const Reply nodes = server.redis->call({"CLUSTER", "NODES"});
      const bool in_doubt = count(nodes.text, "handshake") + count(nodes.text, "noaddr") > 0;
      if (in_doubt || count(nodes.text, part) != times) return false;
    }
    return true;
  };
  wait_until("the cluster nodes to discover each other", [&] {
    return everywhere("\n", servers.size()) && everywhere(" connected", servers.size());
  });
  for (const ClusterServer& server : servers) {
    if (server.master == nullptr) continue;
    require_ok(*server.redis,
               {"CLUSTER", "REPLICATE", server.master->call({"CLUSTER", "MYID"}).text});
  }
  wait_until("cluster_state:ok on all nodes", [&] {
    for (const ClusterServer& server : servers) {
      const Reply state = server.redis->call({"CLUSTER", "INFO"});
      if (state.text.find("cluster_state:ok") == std::string::npos) return false;
    }
    return everywhere("slave ", replicas);
  });
  for (const ClusterServer& server : servers) {
    if (server.master != nullptr) server.master->wait_for_replicas(1, 10s);
  }
}

void write_sentinel_file(const std::filesystem::path& file, const SentinelPlan& plan,
                         std::uint16_t master_port) {
  std::ofstream(file) << "sentinel monitor mymaster 127.0.0.1 " << master_port << " " << plan.quorum
                      << "\nsentinel down-after-milliseconds mymaster " << plan.down_after / 1ms
                      << "\nsentinel failover-timeout mymaster " << plan.failover_timeout / 1ms
                      << "\n";
}

void wait_for_discovery(const std::vector<live::RedisProcess*>& sentinels, std::size_t replicas) {
  const auto knows = [](const Reply& all, std::string_view field, std::size_t wanted) {
    for (std::size_t i = 0; i + 1 < all.elements.size(); i += 2) {
      if (all.elements[i].text == field) return all.elements[i + 1].text == std::to_string(wanted);
    }
    return false;
  };
  wait_until("the Sentinels to discover all nodes", [&] {
    for (live::RedisProcess* sentinel : sentinels) {
      const Reply all = sentinel->call({"SENTINEL", "MASTER", "mymaster"});
      if (!knows(all, "num-slaves", replicas)) return false;
      if (!knows(all, "num-other-sentinels", sentinels.size() - 1)) return false;
    }
    return true;
  });
}

}  // namespace holdfast::conformance
