// The simulated servers and Sentinels of a scenario, without its clients. The caller drives the
// kernel, and so decides how fast time passes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/event.h"
#include "scenarios/src/model/model.h"
#include "sim/core/kernel.h"
#include "sim/core/latency_table.h"
#include "sim/core/network.h"
#include "sim/redis/server.h"

namespace holdfast::serve {

using history::NodeId;
using sim::SessionId;

// Carries the servers' output to external clients.
class ClientNetwork {
 public:
  virtual ~ClientNetwork() = default;
  virtual void send_reply(NodeId node, SessionId session, Reply reply) = 0;
  virtual void send_push(NodeId node, SessionId session, Reply message) = 0;
  virtual void close_session(NodeId node, SessionId session) = 0;
  virtual std::string client_address(NodeId node, SessionId session) = 0;  // "127.0.0.1:40312"
  virtual sim::ServerHost::QueryBuffer query_buffer_of(NodeId node, SessionId session) = 0;
};

// Returns the names of the servers, followed by those of the Sentinels.
std::vector<std::string> node_names(const model::Scenario& scenario);

class Cluster {
 public:
  // `ports` holds each node's TCP port. `wall_epoch` is the Unix time at simulation time zero.
  Cluster(const model::Scenario& scenario, const std::vector<std::uint16_t>& ports,
          ClientNetwork& network, sim::ServerObserver& observer, std::uint64_t seed,
          Duration wall_epoch);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  sim::Kernel& kernel() { return kernel_; }
  sim::SimTime now() { return kernel().now(); }
  Duration wall_epoch() const { return wall_epoch_; }
  // Node ids run from 1 to size(), in the order of node_names().
  NodeId size() const { return static_cast<NodeId>(nodes_.size()); }
  NodeId find(std::string_view name) const;  // Returns 0 for an unknown name.
  bool is_sentinel(NodeId node) const { return node > servers_; }
  const std::string& name(NodeId node) const;
  sim::RedisServer& server(NodeId node);
  sim::Network& node_network() { return node_network_; }  // For Sentinels and the cluster bus.
  // Returns the initial master of the node's replication group. Clients connect to its port.
  NodeId root(NodeId node) const;
  NodeId number(const sim::RedisServer& server) const;  // Returns 0 for a server of no node.

 private:
  struct Node;

  ClientNetwork& clients_;
  sim::LatencyTable latency_;
  Duration wall_epoch_;
  std::size_t servers_;  // The number of nodes that are not Sentinels.
  sim::Kernel kernel_;
  sim::Network node_network_{kernel_};
  std::vector<std::unique_ptr<Node>> nodes_;
};

}  // namespace holdfast::serve
