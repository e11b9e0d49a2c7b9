// A World with two servers and two clients. Tests schedule calls and faults, then check the log.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/redis/server_observer.h"
#include "sim/world.h"
#include "tests/sim/redis/no_budget.h"

namespace holdfast::sim {

constexpr history::ActorId kA = 1, kB = 2;
constexpr history::NodeId kN1 = 1, kN2 = 2;

inline std::string describe(const Reply& reply) {
  if (reply.type == Reply::Type::integer) return std::to_string(reply.integer);
  if (reply.type == Reply::Type::nil) return "nil";
  return reply.text;
}
inline std::string describe(const CallResult& result) {
  const char* known = "";
  if (result.status == ExecutionStatus::not_executed) known = "not executed: ";
  if (result.status == ExecutionStatus::maybe_executed) known = "maybe executed: ";
  return known + describe(result.reply);
}

struct WorldFixture : ServerObserver, ProcessHooks {
  static WorldPlan default_plan() {
    WorldPlan plan;
    plan.nodes.resize(2);
    plan.nodes[0].server.name = "n1";
    plan.nodes[0].server.node = kN1;
    plan.nodes[1].server.name = "n2";
    plan.nodes[1].server.node = kN2;
    plan.clients.resize(2);
    plan.clients[0].name = "A";
    plan.clients[0].actor = kA;
    plan.clients[1].name = "B";
    plan.clients[1].actor = kB;
    return plan;
  }

  explicit WorldFixture(std::uint64_t seed = 1, const WorldPlan& plan = default_plan()) {
    world.reset(plan, seed);
  }

  FailpointAction at_failpoint(history::ActorId, Failpoint, std::uint64_t) override {
    return FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole>) override { note("paused"); }
  void resumed(history::ActorId, std::optional<ThreadRole>) override { note("resumed"); }
  void crashed(history::ActorId) override { note("crashed"); }

  void note(const std::string& what) {
    log.push_back(what);
    times.push_back(world.kernel().now().time_since_epoch());
  }
  Kernel::End run(Duration until = std::chrono::hours(1)) {
    return world.kernel().run(SimTime(until), kNoBudget);
  }
  void at_time(Duration time, std::function<void()> action) {
    actions.push_back(std::make_unique<std::function<void()>>(std::move(action)));
    const auto call = [](void* self, std::uint64_t) {
      (*static_cast<std::function<void()>*>(self))();
    };
    world.kernel().at(SimTime(time), {call, actions.back().get(), 0, 1000});
  }
  // Makes `actor` send `command` to `node` at `time`, and logs "<name>: <result>".
  void call_at(Duration time, history::ActorId actor, std::string name, std::string node,
               Command command, Duration timeout) {
    at_time(time, [=, this] {
      Env& env = world.process(actor).env();
      env.spawn(one_call(env, *this, name, node, command, timeout), ThreadRole::caller);
    });
  }
  void start_both() {
    for (const history::ActorId actor : {kA, kB}) world.process(actor).start(&WorldFixture::idle);
  }
  bool holds(history::NodeId node, std::string_view key, std::string_view value) {
    return world.server(node).holds(key, value);
  }

  static Task<void> idle(Env&) { co_return; }
  static Task<void> one_call(Env& env, WorldFixture& fixture, std::string name, std::string node,
                             Command command, Duration timeout) {
    Endpoint endpoint;
    endpoint.name = node;
    endpoint.replace_stalled = false;  // The tests observe the network, not the client's recovery.
    const auto client = env.connect(endpoint, Role::commands);
    const Instant deadline = env.now() + timeout;
    const CallResult result = co_await Call(*client, command, deadline);
    fixture.note(name + ": " + describe(result));
  }

  std::vector<std::string> log;
  std::vector<Duration> times;  // The time of each log entry.
  std::vector<std::unique_ptr<std::function<void()>>> actions;
  World world{*this, *this};  // Declared last, because destroying its coroutines may log.
};

using Log = std::vector<std::string>;

inline const Command kSetA{"SET", "k", "a", "NX", "PX", "10000"};
inline const Command kSetB{"SET", "k", "b", "NX", "PX", "10000"};
inline const Command kGet{"GET", "k"};

}  // namespace holdfast::sim
