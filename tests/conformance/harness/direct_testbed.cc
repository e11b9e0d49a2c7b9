#include "tests/conformance/harness/direct_testbed.h"

#include <algorithm>
#include <ranges>
#include <stdexcept>
#include <utility>

namespace holdfast::conformance {

namespace {

constexpr std::string_view kHost = "127.0.0.1";

}  // namespace

// Hosts a server and routes its replies to the case's clients.
class DirectTestbed::Node final : public sim::ServerHost {
 public:
  Node(DirectTestbed& testbed, const NodePlan& own, history::NodeId number)
      : server(testbed.kernel_, *this, testbed.observer_), testbed_(testbed) {
    plan = own;
    options.name = own.name;
    options.node = number;
    options.host = kHost;
    options.version = sim::RedisVersion::redis_7_0;  // The cases describe this version.
    options.port = static_cast<std::uint16_t>(7000 + number);
    options.seed = 1;
    options.persistence = own.persistence;
    options.save_points = kSavePoints;
    options.diskless_sync_delay = {};  // As in the real testbed.
  }

  void send_reply(sim::SessionId session, Reply reply) override {
    record_response(session, std::move(reply));
  }
  // A client receives pushes on the same stream as replies.
  void send_push(sim::SessionId session, Reply message) override {
    record_response(session, std::move(message));
  }
  void close_session(sim::SessionId session) override {
    Session* const to = fail(session);
    if (to != nullptr) to->closed = true;
    testbed_.kernel_.stop();
  }
  sim::RedisServer* find_server(const sim::NodeAddress& wanted) override {
    for (const auto& node : testbed_.nodes_) {
      if (node->options.address() == wanted) return &node->server;
    }
    return nullptr;
  }
  sim::Network* network() override { return &testbed_.network_; }

  NodePlan plan;
  sim::ServerOptions options;
  sim::RedisServer server;

 private:
  void record_response(sim::SessionId session, Reply reply) {
    Session* const to = fail(session);
    if (to != nullptr)
      to->responses.push_back({Response::Kind::reply, std::move(reply), testbed_.now()});
    testbed_.kernel_.stop();
  }
  Session* fail(sim::SessionId session) {
    for (auto& [name, one] : testbed_.sessions_) {
      if (one.node == this && one.id == session && !one.closed) return &one;
    }
    return nullptr;
  }
  DirectTestbed& testbed_;
};

DirectTestbed::DirectTestbed(const Topology& topology) {
  kernel_.reset(1);
  if (!topology.has_sentinels() && !topology.is_cluster()) latency_ = sim::LatencyTable({0ms, 0ms});
  for (const NodePlan& plan : topology.plan()) add(plan);
  if (topology.has_sentinels()) {
    for (const std::string_view sentinel : kSentinels) add({sentinel});
  }
  std::vector<sim::RedisServer*> servers;
  for (const auto& node : nodes_) {
    servers.push_back(&node->server);
  }
  network_.reset({}, {servers.begin(), servers.end()}, latency_, 1);
  const auto cluster = topology.is_cluster() ? layout(topology) : nullptr;
  for (const auto& node : nodes_) {
    node->options.cluster = cluster;
    start(*node, topology);
    // As in the real testbed, a replica starts, and so sends each ACK, just after its master's
    // cron.
    if (nodes_.size() > 1 && !topology.has_sentinels() && !topology.is_cluster()) run_for(1ms);
  }
  // Begin the case between two ACKs.
  if (nodes_.size() > 1 && !topology.is_cluster()) sleep(100ms - now());
}

DirectTestbed::~DirectTestbed() = default;

void DirectTestbed::add(const NodePlan& plan) {
  const auto number = static_cast<history::NodeId>(nodes_.size() + 1);
  nodes_.push_back(std::make_unique<Node>(*this, plan, number));
}

void DirectTestbed::start(Node& node, const Topology& topology) {
  const bool is_sentinel = std::ranges::find(kSentinels, node.plan.name) != kSentinels.end();
  if (is_sentinel) {
    node.options.sentinel.monitors = {monitor(topology)};
    auto& peers = node.options.sentinel.monitors.front().known_sentinels;
    std::erase(peers, node.options.address());
  }
  const bool frozen = topology.clock == WallClock::frozen;
  node.server.reset(node.options, sim::Clock(kEpoch - (frozen ? now() : Duration()), 0));
  node.server.freeze_wall(frozen);
  if (!node.plan.replica_of.empty()) node.server.start_as_replica_of(server(node.plan.replica_of));
  if (node.plan.priority == 100) return;
  const sim::SessionId admin = node.server.open_session(0);
  node.server.receive(admin,
                      {"CONFIG", "SET", "replica-priority", std::to_string(node.plan.priority)});
  node.server.close_session(admin);
}

// Returns options in which the other Sentinels and the replicas are already discovered.
sim::redis::MonitorOptions DirectTestbed::monitor(const Topology& topology) {
  sim::redis::MonitorOptions result;
  result.name = "mymaster";
  result.master = server("n1").options().address();
  result.quorum = topology.sentinels.quorum;
  result.down_after = topology.sentinels.down_after;
  result.failover_timeout = topology.sentinels.failover_timeout;
  for (const auto& node : nodes_) {
    const sim::NodeAddress address = node->options.address();
    const bool is_server = std::ranges::find(kSentinels, node->plan.name) == kSentinels.end();
    if (!is_server) result.known_sentinels.push_back(address);
    if (is_server && address != result.master) result.replicas.push_back(address);
  }
  return result;
}

std::shared_ptr<const sim::redis::ClusterLayout> DirectTestbed::layout(const Topology& topology) {
  auto result = std::make_shared<sim::redis::ClusterLayout>();
  result->node_timeout = topology.node_timeout;
  const auto plan = topology.plan();
  const auto masters = static_cast<std::size_t>(
      std::ranges::count_if(plan, [](const NodePlan& node) { return node.replica_of.empty(); }));
  for (const auto& node : nodes_) {
    const std::size_t place = result->nodes.size();
    sim::redis::ClusterNodeConfig& member = result->nodes.emplace_back();
    member.node = node->options.node;
    member.host = kHost;
    member.port = node->options.port;
    if (place < masters) {
      member.slots = {sim::redis::even_slot_range(place, masters)};
    } else {
      const auto master = std::ranges::find(plan, node->plan.replica_of, &NodePlan::name);
      member.master = static_cast<sim::redis::MemberId>(master - plan.begin());
    }
  }
  return result;
}

DirectTestbed::Node& DirectTestbed::node(std::string_view name) {
  return **std::ranges::find(nodes_, name, [](const auto& one) { return one->plan.name; });
}

sim::RedisServer& DirectTestbed::server(std::string_view name) { return node(name).server; }

std::uint16_t DirectTestbed::port(std::string_view name) {
  for (const auto& one : nodes_) {
    if (one->plan.name == name) return one->options.port;
  }
  return 0;
}

void DirectTestbed::isolate(std::string_view name, bool isolated) {
  Node& alone = node(name);
  for (const auto& other : nodes_) {
    if (other.get() == &alone) continue;
    for (const auto& [from, to] :
         {std::pair(&alone, other.get()), std::pair(other.get(), &alone)}) {
      const history::ActorId caller = sim::node_actor(from->options.node);
      if (isolated) {
        network_.partition(caller, to->options.node, sim::Direction::both,
                           sim::PartitionMode::buffer);
      } else {
        network_.heal(caller, to->options.node);
      }
    }
  }
}

DirectTestbed::Session& DirectTestbed::at(const Connection& connection) {
  const auto known = sessions_.find(connection.name);
  if (known != sessions_.end()) return known->second;
  Session& opened = sessions_[std::string(connection.name)];
  if (!server(connection.node).running()) return opened;
  opened.node = &node(connection.node);
  opened.id = opened.node->server.open_session(1);
  return opened;
}

void DirectTestbed::send(const Connection& connection, std::span<const Command> commands) {
  const Session& session = at(connection);
  if (session.node == nullptr || session.closed) return;
  for (const Command& command : commands) session.node->server.receive(session.id, command);
}

Response DirectTestbed::receive(const Connection& connection, Duration timeout) {
  Session& session = at(connection);
  const Duration end = now() + timeout;
  while (session.responses.empty() && session.node != nullptr && !session.closed && now() < end) {
    run_for(end - now());
  }
  if (!session.responses.empty()) {
    Response response = std::move(session.responses.front());
    session.responses.pop_front();
    return response;
  }
  Response::Kind kind = Response::Kind::no_reply;
  if (session.closed) kind = Response::Kind::closed;
  if (session.node == nullptr) kind = Response::Kind::refused;
  if (kind != Response::Kind::no_reply) sessions_.erase(sessions_.find(connection.name));
  return {kind, {}, now()};
}

void DirectTestbed::close(const Connection& connection, bool /*reset*/) {
  const Session& session = at(connection);
  if (session.node != nullptr && !session.closed) session.node->server.close_session(session.id);
  sessions_.erase(sessions_.find(connection.name));
}

void DirectTestbed::hold_link(const Connection& connection, LinkDirection /*way*/, bool /*held*/) {
  throw std::logic_error("link faults need Topology::linked; connection: " +
                         std::string(connection.name));
}
void DirectTestbed::drop_next_reply(const Connection& connection) {
  hold_link(connection, LinkDirection::to_client, true);
}

}  // namespace holdfast::conformance
