#include <array>
#include <stdexcept>

#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "scenarios/src/worlds/live/backends/redis/server_clock.h"
#include "scenarios/src/worlds/live/process/temporary_folder.h"
#include "sim/os/environment_failure.h"
#include "tests/conformance/differential/target.h"
#include "tests/conformance/harness/command_text.h"
#include "tests/conformance/harness/real_connection.h"
#include "tests/conformance/harness/real_testbed.h"

namespace holdfast::conformance {
namespace {

constexpr Duration kFuzzReplyTimeout = std::chrono::seconds(2);
constexpr Duration kStartupTimeout = std::chrono::seconds(20);

live::ServerBinary binary(const std::string& server) {
  live::ServerBinary found = live::find_server_binary();
  if (!server.empty()) found.path = server;
  return found;
}

struct Node {
  Node(const live::ServerBinary& server, const live::TemporaryFolder& folder,
       const std::string& name, std::uint16_t master)
      : clock(folder.path() / (name + ".clock"), live::find_clock_shim()) {
    freeze_at(clock, kEpoch);
    live::RedisOptions options;
    options.name = name;
    options.folder = folder.path() / name;
    options.environment = clock.environment();
    // The clocks jump by hours, which must not time out the replication link.
    options.extra = {"--repl-timeout", "1000000000"};
    if (master != 0) options.replica_of = live::MasterAddress{"127.0.0.1", master};
    redis = std::make_unique<live::RedisProcess>(server, options);
    redis->call({"DEBUG", "SET-ACTIVE-EXPIRE", "0"});
    control = std::make_unique<RealConnection>(redis->port());
  }

  // Sends the commands as one pipeline and returns the last reply.
  Reply ask(std::initializer_list<Command> commands) {
    std::string bytes;
    for (const Command& command : commands) bytes += wire_text(command);
    control->send(bytes);
    Response response;
    for (std::size_t i = 0; i < commands.size(); ++i) response = control->receive(kStartupTimeout);
    if (response.kind != Response::Kind::reply) {
      throw os::EnvironmentFailure("redis-server " + redis->name() + " did not reply");
    }
    return response.reply;
  }

  live::ServerClock clock;
  std::unique_ptr<live::RedisProcess> redis;
  std::unique_ptr<RealConnection> control;
};

class RealTarget final : public Target {
 public:
  explicit RealTarget(const std::string& server)
      : master_(binary(server), folder_, "n1", 0),
        replica_(binary(server), folder_, "r1", master_.redis->port()) {
    master_.redis->wait_for_replicas(1, kStartupTimeout);
  }

  void begin() override {
    for (auto& connection : connections_) connection.reset();
    if (roles_ != Roles::first_is_master) change_roles(Roles::first_is_master);
    for (Node* node : {&master_, &replica_}) {
      freeze_at(node->clock, kEpoch);
      node->ask({{"CLIENT", "KILL", "TYPE", "pubsub"},
                 {"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"},
                 {"CONFIG", "SET", "notify-keyspace-events", ""},
                 {"SCRIPT", "FLUSH"}});
    }
    master_.ask({{"FLUSHALL"}, {"WAIT", "1", "0"}, {"SAVE"}, {"CONFIG", "RESETSTAT"}});
    for (int connection = 0; connection < kAllConnections; ++connection) {
      Node& node = connection == kOnReplica ? replica_ : master_;
      at(connection) = std::make_unique<RealConnection>(node.redis->port());
    }
  }

  void send(int connection, std::span<const Command> commands) override {
    std::string bytes;
    for (const Command& command : commands) bytes += wire_text(command);
    at(connection)->send(bytes);
  }

  std::vector<Reply> take(int connection, std::size_t wanted) override {
    std::vector<Reply> replies;
    while (replies.size() < wanted) {
      Response response = at(connection)->receive(kFuzzReplyTimeout);
      if (response.kind == Response::Kind::no_reply) break;
      const bool closed = response.kind == Response::Kind::closed;
      replies.push_back(closed ? Reply::error("connection closed") : std::move(response.reply));
      if (closed) break;
    }
    return replies;
  }

  // Redis reads earlier commands no later than the PING, and handles timeouts before it writes the
  // reply. WAIT then ensures that the replica has acknowledged everything.
  void settle() override {
    if (roles_ == Roles::two_masters) {
      for (Node* node : {&master_, &replica_}) node->ask({{"PING"}, {"PING"}});
      return;
    }
    current_replica().ask({{"PING"}});
    current_master().ask({{"PING"}, {"WAIT", "1", "0"}});
  }

  void step_clocks(Duration by) override {
    for (Node* node : {&master_, &replica_}) node->clock.adjust(by, node->clock.rate_ppm());
  }
  void wait_for_replica() override { settle(); }
  void change_roles(Roles roles) override {
    roles_ = roles;
    current_master().ask({{"REPLICAOF", "NO", "ONE"}});
    if (roles == Roles::two_masters) {
      current_replica().ask({{"REPLICAOF", "NO", "ONE"}});
    } else {
      current_replica().ask(
          {{"REPLICAOF", "127.0.0.1", std::to_string(current_master().redis->port())}});
    }
    settle();
  }
  std::string info() override { return master_.ask({{"INFO"}}).text; }

 private:
  Node& current_master() { return roles_ == Roles::second_is_master ? replica_ : master_; }
  Node& current_replica() { return roles_ == Roles::second_is_master ? master_ : replica_; }
  std::unique_ptr<RealConnection>& at(int connection) {
    return connections_[static_cast<std::size_t>(connection)];
  }

  live::TemporaryFolder folder_;
  Node master_;
  Node replica_;
  Roles roles_ = Roles::first_is_master;
  std::array<std::unique_ptr<RealConnection>, kAllConnections> connections_;
};

}  // namespace

std::unique_ptr<Target> make_real_target(const std::string& server) {
  return std::make_unique<RealTarget>(server);
}

}  // namespace holdfast::conformance
