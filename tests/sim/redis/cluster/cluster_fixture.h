// A Redis Cluster on a simulated network. Nodes n1 to nM are masters and the rest are replicas.
// Test commands go directly to a node, so partitions do not affect them.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/core/network.h"
#include "sim/redis/cluster/layout.h"
#include "sim/redis/server.h"
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

struct ClusterFixtureOptions {
  int masters = 3;
  int replicas = 3;  // Assigned to the masters round-robin.
  Duration node_timeout = seconds(1);
  std::uint64_t seed = 1;
};

class ClusterFixture {
 public:
  // The key that write() sets. Its slot, 3300, belongs to n1.
  static constexpr std::string_view kKey = "b";

  explicit ClusterFixture(const ClusterFixtureOptions& options = {}) : observer(kernel) {
    kernel.reset(options.seed);
    network.clear();
    auto layout = std::make_shared<redis::ClusterLayout>();
    layout->node_timeout = options.node_timeout;
    const auto masters = static_cast<std::size_t>(options.masters);
    const std::size_t count = masters + static_cast<std::size_t>(options.replicas);
    std::vector<RedisServer*> servers;
    for (std::size_t i = 0; i < count; ++i) {
      const auto number = static_cast<history::NodeId>(i + 1);
      nodes.push_back(std::make_unique<Host>(*this, number));
      servers.push_back(&nodes.back()->server);
      redis::ClusterNodeConfig& config = layout->nodes.emplace_back();
      config.node = number;
      config.host = "n" + std::to_string(number);
      config.port = 6379;
      if (i < masters) config.slots = {redis::even_slot_range(i, masters)};
      if (i >= masters) config.master = static_cast<redis::MemberId>((i - masters) % masters);
    }
    network.reset({}, {servers.begin(), servers.end()}, latency, options.seed);
    for (std::size_t i = 0; i < count; ++i) {
      ServerOptions server;
      server.name = layout->nodes[i].host;
      server.node = layout->nodes[i].node;
      server.version = RedisVersion::redis_7_0;  // The expected times were measured on it.
      server.cluster = layout;
      server.seed = options.seed;
      nodes[i]->server.reset(server, Clock(milliseconds(kEpochMs), 0));
      const redis::MemberId master = layout->nodes[i].master;
      if (master != redis::kNoMember) nodes[i]->server.start_as_replica_of(nodes[master]->server);
    }
  }

  struct Host final : ServerHost {
    Host(ClusterFixture& owner, history::NodeId own)
        : fixture(owner), number(own), server(owner.kernel, *this, owner.observer) {}

    void send_reply(SessionId, Reply reply) override {
      fixture.last_reply = show(reply);
      ++fixture.reply_count;
    }
    void send_push(SessionId, Reply) override {}
    void close_session(SessionId session) override {
      if (session == client_session) client_session = 0;
    }
    RedisServer* find_server(const NodeAddress& wanted) override {
      for (const auto& node : fixture.nodes) {
        if (node->server.options().address() == wanted) return &node->server;
      }
      return nullptr;
    }
    Network* network() override { return &fixture.network; }

    ClusterFixture& fixture;
    history::NodeId number;
    RedisServer server;
    SessionId client_session = 0;
  };

  RedisServer& server(int number) { return nodes[static_cast<std::size_t>(number) - 1]->server; }
  ReplicationLink link(history::NodeId replica) { return {network, replica, 1}; }

  // Sends a command and returns the immediate reply, or "none" if there is no reply yet.
  std::string call(int number, Command command) {
    last_reply = "none";
    if (!server(number).running()) return last_reply;
    SessionId& session = nodes[static_cast<std::size_t>(number) - 1]->client_session;
    if (session == 0) session = server(number).open_session(0);
    server(number).receive(session, std::move(command));
    if (last_reply == "none") session = 0;  // This session is blocked; use a new one next time.
    return last_reply;
  }
  std::string write(int number) { return call(number, {"SET", kKey, std::to_string(++written)}); }
  bool accepts_writes(int number) { return write(number) == "+OK"; }
  bool is_ok(int number) {
    return call(number, {"CLUSTER", "INFO"}).find("cluster_state:ok") != std::string::npos;
  }

  Duration now() { return kernel.now().time_since_epoch(); }
  void run_to(Duration time) { kernel.advance(SimTime(time)); }
  void run_for(Duration time) { run_to(now() + time); }
  // Polls every `step`. Returns the milliseconds until `holds` is true, or -1 after a minute.
  std::int64_t ms_until(const std::function<bool()>& holds, Duration step = milliseconds(5)) {
    const Duration begin = now();
    while (!holds()) {
      if (now() - begin >= seconds(60)) return -1;
      run_for(step);
    }
    return (now() - begin) / milliseconds(1);
  }

  // Partitions two nodes in both directions, or heals the partition.
  void partition(int one, int other, bool partitioned) {
    for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
      const history::ActorId caller = node_actor(static_cast<history::NodeId>(from));
      const auto node = static_cast<history::NodeId>(to);
      partitioned ? network.partition(caller, node, Direction::both, PartitionMode::buffer)
                  : network.heal(caller, node);
    }
  }
  void isolate(int number, bool partitioned) {
    for (int other = 1; other <= static_cast<int>(nodes.size()); ++other) {
      if (other != number) partition(number, other, partitioned);
    }
  }

  Kernel kernel;
  LatencyTable latency;
  RecordingObserver observer;
  Network network{kernel};
  std::vector<std::unique_ptr<Host>> nodes;
  std::string last_reply;
  int reply_count = 0;
  int written = 0;
};

}  // namespace holdfast::sim
