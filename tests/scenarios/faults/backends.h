// The two fault injectors, each with real targets and a client that can observe them.
#pragma once

#include <chrono>
#include <string>

#include "scenarios/src/worlds/live/live_injector.h"
#include "scenarios/src/worlds/simulated/history_writer.h"
#include "scenarios/src/worlds/simulated/sim_injector.h"

namespace holdfast::faults::test {

inline constexpr const char* kNoReply = "(no reply)";

// Runs the master n1 and its replica n1r.
class Backend {
 public:
  virtual ~Backend() = default;
  virtual FaultInjector& injector() = 0;
  // Sends a command over client A's link to n1. Returns the reply's text, or kNoReply.
  virtual std::string call(const Command& command, Duration timeout) = 0;
};

class SimBackend final : public Backend, sim::ProcessHooks {
 public:
  SimBackend(const model::Scenario& scenario, history::History& names)
      : writer_(names), world_(writer_, *this), injector_(scenario, names, world_) {
    for (const auto& spec : scenario.servers) {
      sim::NodePlan& node = plan_.nodes.emplace_back();
      node.server.name = spec.name;
      node.server.node = static_cast<history::NodeId>(names.nodes.find(spec.name));
      node.replica_of = static_cast<history::NodeId>(names.nodes.find(spec.replica_of));
    }
    plan_.clients.push_back({"A", 1});
    writer_.begin(world_.kernel());
    world_.reset(plan_, 1);
    injector_.reset();
    world_.process(1).start([this](Env& env) { return send(env); });
    world_.kernel().advance(world_.kernel().now() + std::chrono::seconds(10));
  }
  FaultInjector& injector() override { return injector_; }
  std::string call(const Command& command, Duration timeout) override {
    command_ = command;
    reply_ = kNoReply;
    world_.process(1).restart();
    world_.kernel().advance(world_.kernel().now() + timeout);
    return reply_;
  }

 private:
  Task<void> send(Env& env) {
    const auto redis = env.connect({"n1"}, Role::exclusive);
    const Instant deadline = env.now() + std::chrono::minutes(1);
    const CallResult result = co_await Call(*redis, command_, deadline);
    if (result.answered() || is_redis_error(result.reply.text)) reply_ = result.reply.text;
  }
  sim::FailpointAction at_failpoint(history::ActorId, Failpoint, std::uint64_t) override {
    return sim::FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole>) override {}
  void resumed(history::ActorId, std::optional<ThreadRole>) override {}
  void crashed(history::ActorId) override {}

  Command command_{"PING"};
  std::string reply_;
  sim::WorldPlan plan_;
  simulated::HistoryWriter writer_;
  sim::World world_;
  simulated::SimInjector injector_;
};

inline std::string call_port(std::uint16_t port, const Command& command, Duration timeout) {
  const auto reply = live::CommandConnection("127.0.0.1", port).try_call(command, timeout);
  return reply ? reply->text : kNoReply;
}

class LiveBackend final : public Backend {
 public:
  LiveBackend(const model::Scenario& scenario, history::History& names)
      : cluster_(scenario, names),
        injector_(scenario, cluster_, cluster_,
                  {{}, {}, [this](const std::string& name) { cluster_.open_to_clients(name); }}) {}
  FaultInjector& injector() override { return injector_; }
  std::string call(const Command& command, Duration timeout) override {
    return call_port(cluster_.link("A", "n1").port(), command, timeout);
  }

 private:
  live::TestCluster cluster_;
  live::LiveInjector injector_;
};

}  // namespace holdfast::faults::test
