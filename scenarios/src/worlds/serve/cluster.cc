#include "scenarios/src/worlds/serve/cluster.h"

#include <utility>

#include "scenarios/src/worlds/common/topology.h"

namespace holdfast::serve {

std::vector<std::string> node_names(const model::Scenario& scenario) {
  std::vector<std::string> names = server_names(scenario);
  names.insert(names.end(), scenario.sentinels.begin(), scenario.sentinels.end());
  return names;
}

// One simulated server or Sentinel. It passes its output to the external clients.
struct Cluster::Node final : sim::ServerHost {
  Node(Cluster& owner, const model::ServerSpec& one, NodeId n, sim::ServerObserver& observer)
      : cluster(owner), spec(one), number(n), server(owner.kernel_, *this, observer) {}

  bool from_node(SessionId session) const {
    return cluster.node_network_.has_session(number, session);
  }
  void send_reply(SessionId session, Reply reply) override {
    cluster.clients_.send_reply(number, session, std::move(reply));
  }
  void send_push(SessionId session, Reply message) override {
    cluster.clients_.send_push(number, session, std::move(message));
  }
  void close_session(SessionId session) override {
    cluster.clients_.close_session(number, session);
  }
  std::string client_address(SessionId session) const override {
    if (from_node(session)) return ServerHost::client_address(session);
    return cluster.clients_.client_address(number, session);
  }
  QueryBuffer query_buffer_of(SessionId session) const override {
    return from_node(session) ? QueryBuffer() : cluster.clients_.query_buffer_of(number, session);
  }
  // Matches only the port, because clients may use any name for this host.
  sim::RedisServer* find_server(const sim::NodeAddress& address) override {
    for (const auto& node : cluster.nodes_) {
      if (node->server.options().port == address.port) return &node->server;
    }
    return nullptr;
  }
  sim::Network* network() override { return &cluster.node_network_; }

  Cluster& cluster;
  model::ServerSpec spec;
  NodeId number;
  NodeId master = 0;  // The initial master, or 0.
  sim::RedisServer server;
};

Cluster::Cluster(const model::Scenario& scenario, const std::vector<std::uint16_t>& ports,
                 ClientNetwork& network, sim::ServerObserver& observer, std::uint64_t seed,
                 Duration wall_epoch)
    : clients_(network),
      latency_({scenario.latency.median, scenario.latency.p99}),
      wall_epoch_(wall_epoch),
      servers_(scenario.servers.size()) {
  kernel_.reset(seed);

  std::vector<model::ServerSpec> specs = scenario.servers;
  for (const std::string& name : scenario.sentinels) specs.push_back({name});
  std::vector<sim::RedisServer*> servers;
  for (const auto& spec : specs) {
    const auto number = static_cast<NodeId>(nodes_.size() + 1);
    nodes_.push_back(std::make_unique<Node>(*this, spec, number, observer));
    servers.push_back(&nodes_.back()->server);
  }
  node_network_.reset({}, {servers.begin(), servers.end()}, latency_, seed);

  // Configure each server to announce its real TCP port, so that clients can follow redirects.
  constexpr const char* kHost = "127.0.0.1";
  const worlds::AddressOf address = [&](const std::string& name) {
    return sim::NodeAddress{kHost, ports[find(name) - 1U]};
  };
  const auto layout = worlds::cluster_layout(scenario, address);
  for (const auto& node : nodes_) {
    const model::ServerSpec& spec = node->spec;
    sim::ServerOptions options = worlds::node_options(scenario, spec.name, node->number, address);
    options.host = kHost;
    options.port = ports[node->number - 1U];
    options.cluster = layout;
    options.seed = seed;
    options.in_real_time = true;
    node->server.reset(options, sim::Clock(wall_epoch + spec.clock_offset, spec.clock_ppm));
  }

  // Start replication last, because it needs the configured master. Work down each chain.
  std::vector<NodeId> started{0};
  for (std::size_t i = 0; i < started.size(); ++i) {
    for (const auto& node : nodes_) {
      if (find(node->spec.replica_of) != started[i]) continue;
      node->master = started[i];
      if (node->master != 0) node->server.start_as_replica_of(server(node->master));
      started.push_back(node->number);
    }
  }
}
Cluster::~Cluster() = default;

NodeId Cluster::find(std::string_view name) const {
  for (const auto& node : nodes_) {
    if (node->spec.name == name) return node->number;
  }
  return 0;
}

const std::string& Cluster::name(NodeId node) const { return nodes_[node - 1U]->spec.name; }
sim::RedisServer& Cluster::server(NodeId node) { return nodes_[node - 1U]->server; }

NodeId Cluster::root(NodeId node) const {
  while (nodes_[node - 1U]->master != 0) node = nodes_[node - 1U]->master;
  return node;
}

NodeId Cluster::number(const sim::RedisServer& server) const {
  for (const auto& node : nodes_) {
    if (&node->server == &server) return node->number;
  }
  return 0;
}

}  // namespace holdfast::serve
