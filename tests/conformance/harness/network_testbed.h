// A simulated testbed whose clients connect through the simulated network, so that cases can inject
// link faults. Each message takes one microsecond.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "sim/world.h"
#include "tests/conformance/harness/simulated_testbed.h"

namespace holdfast::conformance {

class NetworkTestbed final : public SimulatedTestbed, sim::ProcessHooks {
 public:
  explicit NetworkTestbed(const Topology& topology);

  bool exact() const override { return true; }
  void send(const Connection& connection, std::span<const Command> commands) override;
  void send_partial(const Connection&, const Command&) override {}  // It would never run.
  Response receive(const Connection& connection, Duration timeout) override;
  void close(const Connection& connection, bool reset) override;
  bool connects(const Connection& connection) override;
  void hold_link(const Connection& connection, LinkDirection way, bool held) override;
  void drop_next_reply(const Connection& connection) override;

 private:
  struct Client {
    history::ActorId actor = 0;
    std::shared_ptr<RedisClient> redis = nullptr;
    std::deque<Response> responses = {};
  };

  sim::Kernel& kernel() override { return world_.kernel(); }
  sim::Network& network() override { return world_.network(); }
  sim::RedisServer& server(std::string_view node) override;
  sim::FailpointAction at_failpoint(history::ActorId, Failpoint, std::uint64_t) override {
    return sim::FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole>) override {}
  void resumed(history::ActorId, std::optional<ThreadRole>) override {}
  void crashed(history::ActorId) override {}

  history::NodeId number(std::string_view node) const;
  Client& at(const Connection& connection);
  void record_response(Client& client, const CallResult& result);
  static Task<void> exchange(Env& env, NetworkTestbed& testbed, Client& client,
                             std::vector<Command> commands);

  Topology topology_;
  sim::ServerObserver observer_;
  std::map<std::string, Client, std::less<>> clients_;
  sim::World world_{observer_, *this};  // Declared last: its coroutines use the other members.
};

}  // namespace holdfast::conformance
