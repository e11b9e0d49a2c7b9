#include "scenarios/workload/protocol_steps.h"

#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include <holdfast/redis_client.h>

#include "lockcore/src/async/quorum.h"

namespace holdfast::workload {

using scenario::ProtocolStep;

namespace {

std::string substitute(const std::string& argument, const ProtocolArgs& args) {
  if (argument == "$key") return args.key;
  if (argument == "$token") return args.token;
  using std::chrono::duration_cast;
  if (argument == "$lease_ms") {
    return std::to_string(duration_cast<std::chrono::milliseconds>(args.lease).count());
  }
  if (argument == "$lease_s") {
    return std::to_string(duration_cast<std::chrono::seconds>(args.lease).count());
  }
  if (argument == "$lease_end_ms") {
    const Duration since_1970 = args.lease_end.time_since_epoch();
    return std::to_string(duration_cast<std::chrono::milliseconds>(since_1970).count());
  }
  return argument;
}

}  // namespace

Command build_command(const ProtocolStep& step, const ProtocolArgs& args) {
  Command command;
  for (const auto& argument : step.send) command.add(substitute(argument, args));
  return command;
}

std::string reply_mismatch(const ProtocolStep& step, const ProtocolArgs& args, const Reply& reply) {
  if (reply.is_error()) return reply.text;
  if (!step.expect) return {};
  const std::string expected = substitute(*step.expect, args);
  const bool number = reply.type == Reply::Type::integer;
  std::string actual = number ? std::to_string(reply.integer) : reply.text;
  if (reply.is_nil()) actual = "nil";
  if (actual == expected) return {};
  return actual + ", the file expects " + expected;
}

RedisClient& ProtocolContext::connection(std::size_t node) {
  connections.resize(nodes.size());
  if (connections[node] == nullptr) {
    connections[node] = connector.connect(node, Role::commands);
  }
  return *connections[node];
}

namespace {

StepResult classify_reply(const CallResult& result, const ProtocolStep& step,
                          const ProtocolArgs& args) {
  if (result.status == ExecutionStatus::maybe_executed) return StepResult::unknown;
  // Only an error from Redis is a refusal. A connection error reveals nothing about the key.
  if (!result.answered()) {
    return is_redis_error(result.reply.text) ? StepResult::refused : StepResult::unknown;
  }
  return reply_mismatch(step, args, result.reply).empty() ? StepResult::done : StepResult::refused;
}

Task<Vote<StepResult>> send_to_node(std::shared_ptr<ProtocolContext> context, std::size_t node,
                                    const ProtocolStep& step, ProtocolArgs args) {
  args.lease_end = context->env.wall_now() + args.lease;
  Command command = build_command(step, args);
  RedisClient& client = context->connection(node);
  const Instant deadline = context->env.now() + args.request_timeout;
  const CallResult result = co_await Call(client, std::move(command), deadline);
  if (suggests_failover(result)) client.rediscover_master();
  Vote<StepResult> vote;
  vote.value = classify_reply(result, step, args);
  vote.yes = vote.value == StepResult::done;
  co_return vote;
}

StepResult majority_result(std::size_t yes, std::size_t unknown, std::size_t nodes) {
  if (yes > nodes / 2) return StepResult::done;
  return unknown > 0 ? StepResult::unknown : StepResult::refused;
}

// Sends the step to one node at a time and waits for each reply.
Task<StepResult> send_sequentially(std::shared_ptr<ProtocolContext> context,
                                   const ProtocolStep& step, ProtocolArgs args) {
  const std::size_t nodes = context->protocol.quorum ? context->nodes.size() : 1;
  std::size_t yes = 0;
  std::size_t unknown = 0;
  for (std::size_t node = 0; node < nodes; ++node) {
    const Vote<StepResult> vote = co_await send_to_node(context, node, step, args);
    if (vote.yes) ++yes;
    if (vote.value == StepResult::unknown) ++unknown;
  }
  co_return majority_result(yes, unknown, nodes);
}

Task<StepResult> send_in_parallel(std::shared_ptr<ProtocolContext> context,
                                  const ProtocolStep& step, ProtocolArgs args) {
  const std::size_t nodes = context->nodes.size();
  Children<StepResult> children;
  for (std::size_t node = 0; node < nodes; ++node) {
    children.push_back(send_to_node(context, node, step, args));
  }
  Env& env = context->env;
  const Instant deadline = env.now() + args.request_timeout;
  const std::optional<Failpoint> no_point;
  const std::size_t need = nodes / 2 + 1;
  const Tally<StepResult> tally =
      co_await quorum(env, ThreadRole::caller, std::move(children), need, deadline, no_point);
  std::size_t unknown = tally.open();
  for (const auto& vote : tally.votes) {
    if (vote && vote->value == StepResult::unknown) ++unknown;
  }
  co_return majority_result(tally.yes, unknown, nodes);
}

}  // namespace

std::string random_token(Env& env) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::array<std::byte, 16> bytes{};
  env.random(bytes);
  std::string token;
  for (const auto byte : bytes) {
    token.push_back(kDigits[std::to_integer<std::size_t>(byte >> 4)]);
    token.push_back(kDigits[std::to_integer<std::size_t>(byte & std::byte{15})]);
  }
  return token;
}

Task<StepResult> run_steps(std::shared_ptr<ProtocolContext> context,
                           const std::vector<ProtocolStep>& steps, ProtocolArgs args) {
  const bool parallel = context->protocol.quorum && !context->protocol.sequential;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (i > 0) {
      co_await HitFailpoint(context->env, Failpoint::protocol_step);
    }
    const ProtocolStep& step = steps[i];
    StepResult end = StepResult::unknown;
    if (parallel) {
      end = co_await send_in_parallel(context, step, args);
    } else {
      end = co_await send_sequentially(context, step, args);
    }
    if (end != StepResult::done) co_return end;
  }
  co_return StepResult::done;
}

}  // namespace holdfast::workload
