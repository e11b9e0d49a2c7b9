// The simulated servers and Sentinels of a scenario, without its clients. The caller drives the
// kernel, and so decides how fast time passes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/event.h"
#include "scenarios/format/model.h"
#include "sim/core/kernel.h"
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
  virtual void send_bytes(NodeId node, SessionId session, std::string_view bytes) = 0;
  virtual void close_session(NodeId node, SessionId session) = 0;
  virtual std::string client_address(NodeId node, SessionId session) = 0;  // "127.0.0.1:40312"
  virtual sim::ServerHost::QueryBuffer query_buffer_of(NodeId node, SessionId session) = 0;
};

// Returns the names of the servers, followed by those of the Sentinels.
std::vector<std::string> node_names(const scenario::Scenario& scenario);

class Cluster {
 public:
  // `ports` holds each node's TCP port. `wall_epoch` is the Unix time at simulation time zero.
  Cluster(const scenario::Scenario& scenario, const std::vector<std::uint16_t>& ports,
          ClientNetwork& network, sim::ServerObserver& observer, std::uint64_t seed,
          Duration wall_epoch);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  sim::Kernel& kernel();
  sim::SimTime now() { return kernel().now(); }
  Duration wall_epoch() const;
  NodeId size() const;  // Node ids run from 1 to size(), in the order of node_names().
  NodeId find(std::string_view name) const;  // Returns 0 for an unknown name.
  bool is_sentinel(NodeId node) const;
  const std::string& name(NodeId node) const;
  sim::RedisServer& server(NodeId node);
  sim::Network& node_network();  // Carries Sentinel and cluster bus connections.
  // Returns the initial master of the node's replication group. Clients connect to its port.
  NodeId root(NodeId node) const;
  NodeId number(const sim::RedisServer& server) const;

 private:
  struct Node;
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::serve
