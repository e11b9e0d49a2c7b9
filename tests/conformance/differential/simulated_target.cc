#include <array>
#include <utility>

#include "tests/conformance/differential/target.h"
#include "tests/conformance/harness/case.h"
#include "tests/conformance/harness/simulated_testbed.h"

namespace holdfast::conformance {
namespace {

class SimulatedTarget final : public Target {
 public:
  explicit SimulatedTarget(sim::RedisVersion version) : version_(version) {}

  void begin() override {
    network_.reset({}, {&master_.server, &replica_.server}, latency_, 1);
    kernel_.reset(1);
    for (Node* node : {&master_, &replica_}) node->begin(node == &master_ ? 1 : 2);
    replica_.server.start_as_replica_of(master_.server);
    // Send the same setup commands as the real target, so that the acknowledged offsets match.
    ask({{"FLUSHALL"}, {"WAIT", "1", "0"}, {"SAVE"}});
    for (int connection = 0; connection < kAllConnections; ++connection) {
      Node& node = node_of(connection);
      sessions_[static_cast<std::size_t>(connection)] = node.server.open_session(1);
      replies_[static_cast<std::size_t>(connection)].clear();
      closed_[static_cast<std::size_t>(connection)] = false;
    }
  }

  void send(int connection, std::span<const Command> commands) override {
    const auto index = static_cast<std::size_t>(connection);
    for (const Command& command : commands) {
      if (!closed_[index]) node_of(connection).server.receive(sessions_[index], command);
    }
    run();
  }
  std::vector<Reply> take(int connection, std::size_t) override {
    return std::exchange(replies_[static_cast<std::size_t>(connection)], {});
  }
  void settle() override {}
  void step_clocks(Duration by) override {
    master_.server.step_wall(by);
    replica_.server.step_wall(by);
    run();
  }
  void wait_for_replica() override { run(); }
  void change_roles(Roles roles) override {
    sim::RedisServer& current_master =
        roles == Roles::second_is_master ? replica_.server : master_.server;
    sim::RedisServer& other = roles == Roles::second_is_master ? master_.server : replica_.server;
    if (!current_master.is_master()) current_master.promote();
    if (roles != Roles::two_masters) {
      if (other.master() != &current_master) other.start_as_replica_of(current_master);
    } else if (!other.is_master()) {
      other.promote();
    }
    run();
  }
  std::string info() override { return ask({{"INFO"}}).text; }

 private:
  struct Node final : sim::ServerHost {
    explicit Node(SimulatedTarget& owner)
        : target(owner), server(owner.kernel_, *this, owner.observer_) {}
    void begin(history::NodeId number) {
      sim::ServerOptions options;
      options.name = number == 1 ? "n1" : "r1";
      options.node = number;
      options.version = target.version_;
      server.reset(options, sim::Clock(kEpoch, 0));
      server.freeze_wall(true);
    }
    void send_reply(sim::SessionId session, Reply reply) override {
      if (this == &target.master_ && session == target.control_) target.control_reply_ = reply;
      if (auto* const to = target.replies_to(*this, session)) to->push_back(std::move(reply));
    }
    void send_push(sim::SessionId session, Reply message) override {
      send_reply(session, std::move(message));
    }
    void close_session(sim::SessionId session) override {
      auto* const to = target.replies_to(*this, session);
      if (to == nullptr) return;
      to->push_back(Reply::error("connection closed"));
      target.closed_[static_cast<std::size_t>(to - target.replies_.data())] = true;
    }
    sim::RedisServer* find_server(const sim::NodeAddress& address) override {
      return address.host == "n1" ? &target.master_.server : &target.replica_.server;
    }
    sim::Network* network() override { return &target.network_; }

    SimulatedTarget& target;
    sim::RedisServer server;
  };

  // Sends the commands on a separate connection and returns the last reply.
  Reply ask(std::initializer_list<Command> commands) {
    control_ = master_.server.open_session(0);
    for (const Command& command : commands) master_.server.receive(control_, command);
    run();
    master_.server.close_session(control_);
    control_ = 0;
    return std::exchange(control_reply_, {});
  }
  Node& node_of(int connection) { return connection == kOnReplica ? replica_ : master_; }
  std::vector<Reply>* replies_to(const Node& node, sim::SessionId session) {
    for (std::size_t connection = 0; connection < kAllConnections; ++connection) {
      if (sessions_[connection] == session && &node_of(static_cast<int>(connection)) == &node) {
        return &replies_[connection];
      }
    }
    return nullptr;
  }
  // Runs all events that are due, without advancing time.
  void run() { kernel_.run(kernel_.now(), 1'000'000); }

  sim::RedisVersion version_;
  sim::Kernel kernel_;
  sim::LatencyTable latency_{{Duration(), Duration()}};
  sim::Network network_{kernel_};
  sim::ServerObserver observer_;
  Node master_{*this};
  Node replica_{*this};
  sim::SessionId control_ = 0;
  Reply control_reply_;  // The last reply on the control session.
  std::array<sim::SessionId, kAllConnections> sessions_{};
  std::array<std::vector<Reply>, kAllConnections> replies_;
  std::array<bool, kAllConnections> closed_{};  // The server has closed the connection.
};

}  // namespace

std::unique_ptr<Target> make_simulated_target(sim::RedisVersion version) {
  return std::make_unique<SimulatedTarget>(version);
}

}  // namespace holdfast::conformance
