// SimulatedLab: a row's servers and sentinels simulated, clients directly at their sessions: no
// time passes but what the row lets pass, and what sentinels and a cluster's nodes tell each other
// takes.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sim/core/fabric.h"
#include "sim/redis/cluster/layout.h"
#include "tests/conformance/simulated_servers.h"

namespace holdfast::conformance {

class SimulatedLab final : public SimulatedServers {
 public:
  explicit SimulatedLab(const Topology& topology);
  ~SimulatedLab() override;

  void send(const Connection& connection, std::span<const Command> commands) override;
  void send_half(const Connection&, const Command&) override {}  // nothing whole arrives
  Answer receive(const Connection& connection, Duration patience) override;
  void close(const Connection& connection, bool reset) override;
  bool connects(const Connection& connection) override { return server(connection.node).running(); }
  void hold_link(const Connection&, Way, bool) override;
  void drop_next_reply(const Connection&) override;
  void isolate(std::string_view node, bool isolated) override;
  std::uint16_t port(std::string_view node) override;

 private:
  class Node;
  struct Session {
    Node* node = nullptr;  // null: there was no server
    sim::SessionId id = 0;
    bool closed = false;
    std::deque<Answer> answers = {};
  };

  void add(const NodePlan& plan);
  Node& node(std::string_view name);
  void start(Node& node, const Topology& topology);
  sim::redis::MonitorOptions monitor(const Topology& topology);
  std::shared_ptr<const sim::redis::ClusterLayout> layout(const Topology& topology);
  sim::Kernel& kernel() override { return kernel_; }
  sim::RedisServer& server(std::string_view node) override;
  Session& at(const Connection& connection);

  sim::Kernel kernel_;
  sim::NobodyWatches watcher_;
  sim::LatencyTable latency_;
  sim::Fabric fabric_{kernel_};
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<std::string, Session, std::less<>> sessions_;
};

}  // namespace holdfast::conformance
