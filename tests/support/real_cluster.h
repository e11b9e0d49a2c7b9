// A real Redis Cluster for tests, the soak and the benchmarks.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "lockcore/src/redis/hash_slot.h"
#include "scenarios/src/worlds/live/backends/redis/cluster_nodes.h"
#include "scenarios/src/worlds/live/network/reserved_port.h"
#include "scenarios/src/worlds/live/process/temporary_folder.h"
#include "sim/os/environment_failure.h"

namespace holdfast::test {

// Nodes 0 to 2 start as masters. Node 3 + i starts as a replica of node i.
class RealCluster {
 public:
  explicit RealCluster(std::size_t replicas, Duration node_timeout = std::chrono::seconds(15)) {
    std::vector<live::ClusterMember> members;
    for (std::size_t i = 0; i < 3 + replicas; ++i) {
      members.push_back({ports_.emplace_back().port(), ports_.emplace_back().port()});
      if (i >= 3) members.back().master = i - 3;
    }
    const live::ServerBinary binary = live::find_server_binary();
    for (std::size_t i = 0; i < members.size(); ++i) {
      live::RedisOptions options;
      options.name = "node" + std::to_string(i);
      options.folder = folder_.path() / options.name;
      live::configure_for_cluster(members, i, node_timeout, options);
      nodes.emplace_back(binary, options);
    }
    for (live::RedisProcess& node : nodes) live::wait_for_cluster(node);
    for (std::size_t i = 0; i < replicas; ++i)
      nodes[i].wait_for_replicas(1, std::chrono::seconds(10));
  }

  std::string address(std::size_t node) const {
    return "127.0.0.1:" + std::to_string(nodes[node].port());
  }
  std::string url() const {
    return "cluster://" + address(0) + "," + address(1) + "," + address(2);
  }

  // The three steps of `redis-cli --cluster reshard`. Each throws if Redis rejects a command.
  struct Migration {
    HashSlot slot = 0;
    std::size_t from = 0, to = 0;
  };
  void open(Migration move) {
    set_slot(move.to, move.slot, "IMPORTING", move.from);
    set_slot(move.from, move.slot, "MIGRATING", move.to);
  }
  void move_keys(Migration move) {
    const Command list = {"CLUSTER", "GETKEYSINSLOT", std::to_string(move.slot), "1"};
    for (Reply keys; !(keys = run(move.from, list)).elements.empty();) {
      run(move.from, {"MIGRATE", "127.0.0.1", std::to_string(nodes[move.to].port()),
                      keys.elements[0].text, "0", "2000"});
    }
  }
  void finish(Migration move) {
    for (const std::size_t node : {move.to, move.from}) set_slot(node, move.slot, "NODE", move.to);
  }

 private:
  Reply run(std::size_t node, const Command& command) {
    Reply reply = nodes[node].call(command);
    if (reply.is_error()) throw os::EnvironmentFailure(nodes[node].name() + ": " + reply.text);
    return reply;
  }
  void set_slot(std::size_t node, HashSlot slot, const char* state, std::size_t other) {
    run(node,
        {"CLUSTER", "SETSLOT", std::to_string(slot), state, run(other, {"CLUSTER", "MYID"}).text});
  }

  live::TemporaryFolder folder_;
  std::deque<live::ReservedPort> ports_;

 public:
  std::deque<live::RedisProcess> nodes;  // Declared last, to stop before the folder is removed.
};

}  // namespace holdfast::test
