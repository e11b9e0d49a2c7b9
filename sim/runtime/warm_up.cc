#include "sim/runtime/warm_up.h"

#include <map>
#include <string>

#include "sim/client/client_process.h"
#include "sim/fake_redis.h"
#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::runtime {

namespace {

struct Connection final : TransportListener {
  void ready() override {}
  void received(Reply&& reply) override { sim::redis::write_reply(replies, reply); }
  void broken(const std::string& /*why*/) override {}

  sim::FakeRedis* server = nullptr;
  std::shared_ptr<Transport> transport;
  sim::redis::RequestParser requests;
  std::string replies;  // Those that the program has not got yet.
};

}  // namespace

struct WarmUpServers::Servers {
  std::map<std::string, sim::FakeRedis> by_host;
  std::map<int, Connection> connections;
};

WarmUpServers::WarmUpServers() : servers_(std::make_unique<Servers>()) {}
WarmUpServers::~WarmUpServers() = default;

void WarmUpServers::serve(const Traffic& traffic, Network& network) {
  if (traffic.kind == Traffic::Kind::close) {
    servers_->connections.erase(traffic.connection);
    return;
  }

  Connection& connection = servers_->connections[traffic.connection];
  if (traffic.kind == Traffic::Kind::connect) {
    connection.server = &servers_->by_host[traffic.text];
    auto& client = static_cast<sim::ClientProcess&>(connection.server->env());
    connection.transport = client.open_transport({std::string(sim::FakeRedis::kName)}, connection);
    connection.server->advance({});
    return network.establish(traffic.connection);
  }

  connection.requests.append(traffic.text);
  using Result = sim::redis::RequestParser::Result;
  for (Command command; connection.requests.next(command) == Result::command; command = {}) {
    connection.transport->send({&command, 1});
    connection.server->advance({});
    if (connection.replies.empty()) connection.server->advance(std::chrono::minutes(1));
  }

  // A subscriber gets messages for the commands of other connections.
  for (auto& [number, one] : servers_->connections) {
    network.deliver(number, std::exchange(one.replies, {}));
  }
}

}  // namespace holdfast::runtime
