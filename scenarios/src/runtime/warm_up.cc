#include "scenarios/src/runtime/warm_up.h"

#include "scenarios/src/util/reply_writer.h"
#include "scenarios/src/util/request_parser.h"
#include "sim/fake_redis.h"

namespace holdfast::runtime {

struct WarmUpServers::Servers {
  struct Connection {
    sim::FakeRedis* server;
    util::RequestParser requests;
  };
  std::map<std::string, sim::FakeRedis> by_host;
  std::map<int, Connection> connections;
};

WarmUpServers::WarmUpServers() : servers_(std::make_unique<Servers>()) {}
WarmUpServers::~WarmUpServers() = default;

void WarmUpServers::serve(const Traffic& traffic, Network& network) {
  auto& [server, requests] = servers_->connections[traffic.connection];
  if (traffic.kind == Traffic::Kind::connect) {
    server = &servers_->by_host[traffic.text];
    return network.establish(traffic.connection);
  }

  requests.append(traffic.text);
  std::string replies;
  for (Command command; requests.next(command) == util::RequestParser::Result::command;) {
    util::write_reply(replies, server->call(command));
  }
  network.deliver(traffic.connection, replies);
}

}  // namespace holdfast::runtime
