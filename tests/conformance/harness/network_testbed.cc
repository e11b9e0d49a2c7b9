#include "tests/conformance/harness/network_testbed.h"

#include <utility>

namespace holdfast::conformance {
namespace {

constexpr Duration kLatency = 1us;

Task<void> idle(Env&) { co_return; }

}  // namespace

NetworkTestbed::NetworkTestbed(const Topology& topology) : topology_(topology) {
  sim::WorldPlan plan;
  plan.latency = {kLatency, kLatency};
  plan.wall_epoch = kEpoch;
  for (const NodePlan& node : topology_.plan()) {
    sim::NodePlan& planned = plan.nodes.emplace_back();
    planned.server.name = node.name;
    planned.server.node = static_cast<history::NodeId>(plan.nodes.size());
    planned.server.version = sim::RedisVersion::redis_7_0;  // The cases describe this version.
    planned.server.persistence = node.persistence;
    planned.server.save_points = kSavePoints;
    planned.server.diskless_sync_delay = {};  // As in the real testbed.
    if (!node.replica_of.empty()) planned.replica_of = number(node.replica_of);
  }
  for (const Connection& connection : {A, B, C}) {
    sim::ClientPlan& client = plan.clients.emplace_back();
    client.name = connection.name;
    client.actor = static_cast<history::ActorId>(plan.clients.size());
    clients_[client.name].actor = client.actor;
  }
  world_.reset(plan, 1);
  for (const auto& [name, client] : clients_) world_.process(client.actor).start(idle);
  if (topology_.clock == WallClock::frozen) {
    for (const NodePlan& node : topology_.plan()) server(node.name).freeze_wall(true);
  }
}

history::NodeId NetworkTestbed::number(std::string_view node) const {
  history::NodeId number = 1;
  for (const NodePlan& plan : topology_.plan()) {
    if (plan.name == node) break;
    ++number;
  }
  return number;
}

sim::RedisServer& NetworkTestbed::server(std::string_view node) {
  return world_.server(number(node));
}

NetworkTestbed::Client& NetworkTestbed::at(const Connection& connection) {
  Client& client = clients_.find(connection.name)->second;
  if (client.redis == nullptr) {
    Endpoint endpoint;
    endpoint.name = connection.node;
    client.redis = world_.process(client.actor).env().connect(endpoint, Role::exclusive);
  }
  return client;
}

Task<void> NetworkTestbed::exchange(Env& env, NetworkTestbed& testbed, Client& client,
                                    std::vector<Command> commands) {
  const Instant deadline = env.now() + 1h;
  const std::shared_ptr<RedisClient> redis = client.redis;
  const LateReply ignore_late;
  const std::vector<CallResult> results =
      co_await Pipeline(*redis, commands, deadline, ignore_late);
  for (const CallResult& result : results) testbed.record_response(client, result);
}

// Records a result. The error "connection lost" comes from the client, not from the server.
void NetworkTestbed::record_response(Client& client, const CallResult& result) {
  const std::string& text = result.reply.text;
  const bool lost = result.reply.is_error() && text.starts_with("connection lost");
  client.responses.push_back(
      {lost ? Response::Kind::closed : Response::Kind::reply, result.reply, now()});
  kernel().stop();
}

void NetworkTestbed::send(const Connection& connection, std::span<const Command> commands) {
  Client& client = at(connection);
  Env& env = world_.process(client.actor).env();
  env.spawn(exchange(env, *this, client, {commands.begin(), commands.end()}), ThreadRole::caller);
  run_for(kLatency);  // Lets the client send the commands.
}

Response NetworkTestbed::receive(const Connection& connection, Duration timeout) {
  Client& client = at(connection);
  const Duration end = now() + timeout;
  while (client.responses.empty() && now() < end) run_for(end - now());
  if (client.responses.empty()) return {Response::Kind::no_reply, {}, now()};
  Response response = std::move(client.responses.front());
  client.responses.pop_front();
  return response;
}

void NetworkTestbed::close(const Connection& connection, bool reset) {
  Client& client = at(connection);
  sim::Process& process = world_.process(client.actor);
  if (reset) {
    process.crash();
    process.restart();
  } else {
    client.redis->close();
  }
  client.redis = nullptr;
  client.responses.clear();
}

bool NetworkTestbed::connects(const Connection& connection) {
  Client& client = at(connection);
  sleep(1ms);
  return client.redis->generation() > 0;
}

void NetworkTestbed::hold_link(const Connection& connection, LinkDirection way, bool held) {
  const history::ActorId actor = clients_.find(connection.name)->second.actor;
  const history::NodeId node = number(connection.node);
  if (held) {
    world_.partition(
        actor, node,
        way == LinkDirection::to_server ? sim::Direction::to_server : sim::Direction::to_client,
        sim::PartitionMode::buffer);
  } else {
    world_.heal(actor, node);
  }
}

void NetworkTestbed::drop_next_reply(const Connection& connection) {
  world_.drop_replies(clients_.find(connection.name)->second.actor, number(connection.node), 1,
                      true);
}

}  // namespace holdfast::conformance
