#include "scenarios/serve/cluster.h"

#include <utility>

#include "scenarios/runner/topology.h"
#include "sim/core/latency_table.h"
#include "sim/core/network.h"
#include "sim/core/random.h"

namespace holdfast::serve {

namespace {

constexpr const char* kHost = "127.0.0.1";

}  // namespace

std::vector<std::string> node_names(const scenario::Scenario& scenario) {
  std::vector<std::string> names;
  names.reserve(scenario.servers.size() + scenario.sentinels.size());
  for (const auto& server : scenario.servers) names.push_back(server.name);
  names.insert(names.end(), scenario.sentinels.begin(), scenario.sentinels.end());
  return names;
}

struct Cluster::State {
  State(ClientNetwork& n, const scenario::LatencySpec& spec, Duration epoch)
      : network(n), latency({spec.median, spec.p99}), wall_epoch(epoch) {}

  ClientNetwork& network;
  sim::LatencyTable latency;
  Duration wall_epoch;
  std::size_t servers = 0;  // The number of nodes that are not Sentinels.
  sim::Kernel kernel;
  sim::Network node_network{kernel};
  std::vector<std::unique_ptr<Node>> nodes;
};

struct Cluster::Node final : sim::ServerHost {
  Node(State& owner, const scenario::ServerSpec& one, NodeId n, sim::ServerObserver& observer,
       std::uint64_t seed)
      : state(owner),
        spec(one),
        number(n),
        replication(seed, sim::Purpose::service, n),
        server(owner.kernel, *this, observer) {}

  void send_reply(SessionId session, Reply reply) override {
    if (state.node_network.has_session(number, session)) {
      state.node_network.reply(number, session, std::move(reply));
    } else {
      state.network.send_reply(number, session, std::move(reply));
    }
  }
  void send_push(SessionId session, Reply message) override {
    if (state.node_network.has_session(number, session)) {
      state.node_network.push(number, session, std::move(message));
    } else {
      state.network.send_push(number, session, std::move(message));
    }
  }
  bool send_bytes(SessionId session, std::string_view bytes) override {
    if (state.node_network.has_session(number, session)) return false;
    state.network.send_bytes(number, session, bytes);
    return true;
  }
  void close_session(SessionId session) override {
    if (state.node_network.has_session(number, session)) {
      state.node_network.closed_by_server(number, session);
    } else {
      state.network.close_session(number, session);
    }
  }
  std::string client_address(SessionId session) const override {
    if (state.node_network.has_session(number, session)) return ServerHost::client_address(session);
    return state.network.client_address(number, session);
  }
  QueryBuffer query_buffer_of(SessionId session) const override {
    return state.node_network.has_session(number, session)
               ? QueryBuffer()
               : state.network.query_buffer_of(number, session);
  }
  Duration replication_delay(NodeId, NodeId) override { return state.latency.draw(replication); }
  sim::RedisServer* find_server(const sim::NodeAddress& address) override;
  sim::Network* network() override { return &state.node_network; }

  State& state;
  scenario::ServerSpec spec;
  NodeId number;
  NodeId master = 0;  // The initial master, or 0.
  sim::Random replication;
  sim::RedisServer server;
};

// Matches only the port, because clients may use any name for this host.
sim::RedisServer* Cluster::Node::find_server(const sim::NodeAddress& address) {
  for (const auto& node : state.nodes) {
    if (node->server.options().port == address.port) return &node->server;
  }
  return nullptr;
}

Cluster::Cluster(const scenario::Scenario& scenario, const std::vector<std::uint16_t>& ports,
                 ClientNetwork& network, sim::ServerObserver& observer, std::uint64_t seed,
                 Duration wall_epoch)
    : state_(std::make_unique<State>(network, scenario.latency, wall_epoch)) {
  state_->kernel.reset(seed);
  state_->servers = scenario.servers.size();
  std::vector<scenario::ServerSpec> specs = scenario.servers;
  for (const std::string& name : scenario.sentinels) specs.push_back({name});
  std::vector<sim::RedisServer*> servers;
  std::vector<history::ActorId> callers;
  for (const auto& spec : specs) {
    const auto number = static_cast<NodeId>(state_->nodes.size() + 1);
    state_->nodes.push_back(std::make_unique<Node>(*state_, spec, number, observer, seed));
    servers.push_back(&state_->nodes.back()->server);
    if (scenario.cluster || number > scenario.servers.size())
      callers.push_back(sim::node_actor(number));
  }
  state_->node_network.reset(callers, {servers.begin(), servers.end()}, state_->latency, seed);
  const runner::AddressOf address = [&](const std::string& name) {
    return sim::NodeAddress{kHost, ports[find(name) - 1U]};
  };
  const auto layout = runner::cluster_layout(scenario, address);
  for (const auto& node : state_->nodes) {
    const scenario::ServerSpec& spec = node->spec;
    sim::ServerOptions options;
    options.name = spec.name;
    options.node = node->number;
    options.host = kHost;
    options.port = ports[node->number - 1U];
    options.cluster = layout;
    options.seed = seed;
    options.persistence = static_cast<sim::Persistence>(spec.persistence);
    options.min_replicas_to_write = spec.min_replicas_to_write;
    options.min_replicas_max_lag = spec.min_replicas_max_lag;
    if (spec.version) options.version = static_cast<sim::RedisVersion>(*spec.version);
    options.in_real_time = true;
    if (node->number > scenario.servers.size()) {
      options.sentinel = runner::sentinel_options(scenario, spec.name, address);
      options.sentinel.seed = seed;
    }
    node->server.reset(options, sim::Clock(wall_epoch + spec.clock_offset, spec.clock_ppm));
  }
  for (const auto& node : state_->nodes) {
    if (node->spec.replica_of.empty()) continue;
    node->master = find(node->spec.replica_of);
    node->server.replicate_from(server(node->master));
  }
}
Cluster::~Cluster() = default;

Duration Cluster::wall_epoch() const { return state_->wall_epoch; }
sim::Kernel& Cluster::kernel() { return state_->kernel; }
NodeId Cluster::size() const { return static_cast<NodeId>(state_->nodes.size()); }

NodeId Cluster::find(std::string_view name) const {
  for (const auto& node : state_->nodes) {
    if (node->spec.name == name) return node->number;
  }
  return 0;
}

bool Cluster::is_sentinel(NodeId node) const { return node > state_->servers; }

const std::string& Cluster::name(NodeId node) const { return state_->nodes[node - 1U]->spec.name; }
sim::RedisServer& Cluster::server(NodeId node) { return state_->nodes[node - 1U]->server; }
sim::Network& Cluster::node_network() { return state_->node_network; }

NodeId Cluster::root(NodeId node) const {
  while (state_->nodes[node - 1U]->master != 0) node = state_->nodes[node - 1U]->master;
  return node;
}

NodeId Cluster::number(const sim::RedisServer& server) const {
  for (const auto& node : state_->nodes) {
    if (&node->server == &server) return node->number;
  }
  return 0;
}

}  // namespace holdfast::serve
