// The servers that a process can use before the runs: a driver to finish its imports or to load its
// code by taking a lock, and the set-up of an application to store data. Each is a simulated Redis
// that replies at once. Its time passes only while a command blocks.
#pragma once

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <map>
#include <stdexcept>
#include <utility>

#include "sim/client/client_process.h"
#include "sim/fake_redis.h"
#include "sim/redis/cluster/layout.h"
#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"
#include "sim/runtime/network.h"

namespace holdfast::runtime {

inline constexpr const char* kWarmUpHost = "warm-up-";  // A number follows.

// What a client that discovers its servers is told. It always finds a single master. A host for the
// warm-up is never a cluster, and always its own Sentinel.
struct BootTopology {
  std::string cluster_host = {};  // If set, this host has all slots of a Redis Cluster.
  std::string master = {};        // If set, each server is also a Sentinel of this host and name.
};

class BootServers {
 public:
  explicit BootServers(BootTopology topology = {}) : topology_(std::move(topology)) {}

  // Accepts a connection or executes commands, and passes the result to `network`.
  void serve(const Traffic& traffic, Network& network) {
    if (traffic.kind == Traffic::Kind::close) {
      connections_.erase(traffic.connection);
      return;
    }

    Connection& connection = connections_[traffic.connection];
    if (traffic.kind == Traffic::Kind::connect) {
      connection.master = traffic.text.starts_with(kWarmUpHost) ? traffic.text : topology_.master;
      connection.server = &servers_.try_emplace(traffic.text, options(traffic.text)).first->second;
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
      if (name == "SENTINEL" && command.size() > 1 && !connection.master.empty()) {
        const std::string subcommand = boost::to_upper_copy(std::string(command[1]));
        connection.received(answer_as_sentinel(subcommand, connection.master, connection.map_type));
        continue;
      }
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
  sim::ServerOptions options(const std::string& host) const {
    sim::ServerOptions options{.name = {}, .accepts_any_credentials = true};
    if (topology_.cluster_host.empty() || host.starts_with(kWarmUpHost)) return options;

    const sim::redis::ClusterNodeConfig only{.node = 1,
                                             .host = topology_.cluster_host,
                                             .port = kRedisPort,
                                             .slots = {sim::redis::even_slot_range(0, 1)}};
    options.cluster =
        std::make_shared<sim::redis::ClusterLayout>(sim::redis::ClusterLayout{{only}});
    return options;
  }

  // Returns the reply to a subcommand of SENTINEL. There are no replicas and no other Sentinels.
  static Reply answer_as_sentinel(const std::string& subcommand, const std::string& name,
                                  Reply::Type map_type) {
    const auto strings = [](std::initializer_list<std::string_view> texts) {
      Reply reply = Reply::array({});
      for (const std::string_view text : texts) reply.elements.push_back(Reply::bulk(text));
      return reply;
    };
    const std::string port = std::to_string(kRedisPort);
    Reply master = strings(
        {"name", name, "ip", name, "port", port, "flags", "master", "num-other-sentinels", "0"});
    master.type = map_type;
    if (subcommand == "GET-MASTER-ADDR-BY-NAME") return strings({name, port});
    if (subcommand == "MASTER") return master;
    return subcommand == "MASTERS" ? Reply::array({master}) : Reply::array({});
  }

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
      if (reply.type == Reply::Type::map) map_type = reply.type;
      sim::redis::write_reply(replies, reply);
    }
    void broken(const std::string& /*why*/) override {}

    sim::FakeRedis* server = nullptr;
    std::string master;  // If set, the server is also a Sentinel of this host and name.
    std::shared_ptr<Transport> transport;
    sim::redis::RequestParser requests;
    std::string replies;                        // Those that the program has not got yet.
    std::string error;                          // Of the current command.
    Reply::Type map_type = Reply::Type::array;  // The reply to HELLO 3 changes it.
  };

  BootTopology topology_;
  std::map<std::string, sim::FakeRedis> servers_;  // By host.
  std::map<int, Connection> connections_;
  std::string first_error_;
};

}  // namespace holdfast::runtime
