// A simulated testbed whose clients call the servers directly, with zero latency. The network
// between the servers has latency only with Sentinel or Cluster.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sim/core/network.h"
#include "sim/redis/cluster/layout.h"
#include "tests/conformance/harness/simulated_testbed.h"

namespace holdfast::conformance {

class DirectTestbed final : public SimulatedTestbed {
 public:
  explicit DirectTestbed(const Topology& topology);
  ~DirectTestbed() override;

  void send(const Connection& connection, std::span<const Command> commands) override;
  void send_partial(const Connection&, const Command&) override {}  // It would never run.
  Response receive(const Connection& connection, Duration timeout) override;
  void close(const Connection& connection, bool reset) override;
  bool connects(const Connection& connection) override { return server(connection.node).running(); }
  void hold_link(const Connection&, LinkDirection, bool) override;
  void drop_next_reply(const Connection&) override;
  void isolate(std::string_view node, bool isolated) override;
  std::uint16_t port(std::string_view node) override;

 private:
  class Node;
  struct Session {
    Node* node = nullptr;  // Null if the connection was refused.
    sim::SessionId id = 0;
    bool closed = false;
    std::deque<Response> responses = {};
  };

  void add(const NodePlan& plan);
  Node& node(std::string_view name);
  void start(Node& node, const Topology& topology);
  sim::redis::MonitorOptions monitor(const Topology& topology);
  std::shared_ptr<const sim::redis::ClusterLayout> layout(const Topology& topology);
  sim::Kernel& kernel() override { return kernel_; }
  sim::Network& network() override { return network_; }
  sim::RedisServer& server(std::string_view node) override;
  Session& at(const Connection& connection);

  sim::Kernel kernel_;
  sim::ServerObserver observer_;
  sim::LatencyTable latency_;
  sim::Network network_{kernel_};
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<std::string, Session, std::less<>> sessions_;
};

}  // namespace holdfast::conformance
