// The servers that a process can use before the runs: a driver to load its code by taking a lock,
// and the set-up of an application to store data. Each is a simulated Redis that replies at once.
// Its time passes only while a command blocks.
#pragma once

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <map>
#include <stdexcept>
#include <utility>

#include "sim/client/client_process.h"
#include "sim/fake_redis.h"
#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"
#include "sim/runtime/network.h"

namespace holdfast::runtime {

class BootServers {
 public:
  // Accepts a connection or executes commands, and passes the result to `network`.
  void serve(const Traffic& traffic, Network& network) {
    if (traffic.kind == Traffic::Kind::close) {
      connections_.erase(traffic.connection);
      return;
    }

    Connection& connection = connections_[traffic.connection];
    if (traffic.kind == Traffic::Kind::connect) {
      const sim::ServerOptions options{.name = {}, .accepts_any_credentials = true};
      connection.server = &servers_.try_emplace(traffic.text, options).first->second;
      auto& client = static_cast<sim::ClientProcess&>(connection.server->env());
      connection.transport =
          client.open_transport({std::string(sim::FakeRedis::kName)}, connection);
      connection.server->advance({});
      return network.establish(traffic.connection);
    }

    if (connection.requests.is_tls_handshake(traffic.text)) {
      throw std::runtime_error(std::string("it ") + sim::redis::kUsesTls);
    }
    connection.requests.append(traffic.text);
    using Result = sim::redis::RequestParser::Result;
    for (Command command; connection.requests.next(command) == Result::command; command = {}) {
      const std::string name = boost::to_upper_copy(std::string(command[0]));
      connection.transport->send({&command, 1});
      connection.server->advance({});
      if (connection.replies.empty()) connection.server->advance(std::chrono::minutes(1));
      note_error(name, std::exchange(connection.error, {}));
    }

    // A subscriber gets messages for the commands of other connections.
    for (auto& [number, one] : connections_) {
      network.deliver(number, std::exchange(one.replies, {}));
    }
  }

  // Returns the first error that a command for data has got, with that command's name, or "".
  const std::string& first_error() const { return first_error_; }

 private:
  // Clients probe for cached scripts and for features, and do without them after an error.
  void note_error(const std::string& name, const std::string& error) {
    const bool is_probe = error.starts_with("NOSCRIPT") || name == "CLIENT" || name == "CLUSTER" ||
                          name == "COMMAND" || name == "CONFIG" || name == "HELLO";
    if (!is_probe && !error.empty() && first_error_.empty()) first_error_ = name + " -> " + error;
  }

  struct Connection final : TransportListener {
    void ready() override {}
    void received(Reply&& reply) override {
      const auto failed = std::ranges::find(reply.elements, Reply::Type::error, &Reply::type);
      if (failed != reply.elements.end()) error = failed->text;  // Of a command in a transaction.
      if (reply.type == Reply::Type::error) error = reply.text;
      sim::redis::write_reply(replies, reply);
    }
    void broken(const std::string& /*why*/) override {}

    sim::FakeRedis* server = nullptr;
    std::shared_ptr<Transport> transport;
    sim::redis::RequestParser requests;
    std::string replies;  // Those that the program has not got yet.
    std::string error;    // Of the current command.
  };

  std::map<std::string, sim::FakeRedis> servers_;  // By host.
  std::map<int, Connection> connections_;
  std::string first_error_;
};

}  // namespace holdfast::runtime
