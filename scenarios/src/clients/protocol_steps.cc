#include "scenarios/src/clients/protocol_steps.h"

#include <optional>
#include <string_view>
#include <utility>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/redis/scripts.h"
#include "scenarios/src/model/protocol_variables.h"

namespace holdfast::clients {

using model::ProtocolStep;

namespace {

std::string value_of(model::Variable variable, const ProtocolArgs& args) {
  using namespace std::chrono_literals;
  switch (variable) {
    case model::Variable::key:
      return args.key;
    case model::Variable::token:
      return args.token;
    case model::Variable::lease_ms:
      return std::to_string(args.lease / 1ms);
    case model::Variable::lease_s:
      return std::to_string(args.lease / 1s);
    case model::Variable::permits:
      return std::to_string(args.permits);
    case model::Variable::lease_end_ms:
      break;
  }
  return std::to_string(args.lease_end.time_since_epoch() / 1ms);
}

// Replaces the $variables in `text` with their values.
std::string substitute(std::string_view text, const ProtocolArgs& args) {
  std::string result;
  while (!text.empty()) {
    if (const auto variable = model::take_variable(text)) {
      result += value_of(*variable, args);
    } else {
      const std::string_view literal = text.substr(0, text.find('$', 1));
      result += literal;
      text.remove_prefix(literal.size());
    }
  }
  return result;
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
  if (result.answered()) {
    return {reply_mismatch(step, args, result.reply).empty() ? StepStatus::done
                                                             : StepStatus::refused};
  }
  if (is_redis_error(result.reply.text)) return {StepStatus::error, result.reply.text};
  return {StepStatus::unknown};
}

// Sends the step to one node. The vote is yes if the expected reply arrives in time.
Task<Vote<StepResult>> send_to_node(std::shared_ptr<ProtocolContext> context, std::size_t node,
                                    const ProtocolStep& step, ProtocolArgs args) {
  args.lease_end = context->env.wall_now() + args.lease;
  Command command = build_command(step, args);
  RedisClient& client = context->connection(node);
  const Instant deadline = context->env.now() + args.request_timeout;

  const Replication no_wait{};
  const LateReply no_listener;
  const WriteResult written =
      co_await write(client, std::move(command), no_wait, deadline, no_listener);

  Vote<StepResult> vote;
  vote.value = classify_reply(written.result, step, args);
  vote.yes = vote.value.status == StepStatus::done;
  co_return vote;
}

// Combines the nodes' results. A step counts as refused only if the refusals alone rule out a
// quorum.
StepResult majority_result(const Tally<StepResult>& tally) {
  if (tally.reached()) return {};
  const auto refusals =
      tally.count_if([](const StepResult& one) { return one.status == StepStatus::refused; });
  StepResult result{refusals > tally.spare() ? StepStatus::refused : StepStatus::error};

  for (const auto& vote : tally.votes) {
    if (vote && result.error.empty()) result.error = vote->value.error;
    if (!vote || vote->value.status == StepStatus::unknown) result.all_replied = false;
  }

  // A failure without any error reply was caused by timeouts.
  if (result.status == StepStatus::error && result.error.empty()) {
    result.status = StepStatus::unknown;
  }
  return result;
}

// Sends the step to the nodes from `first` to before `end` at once, and waits for their majority.
Task<Tally<StepResult>> send_to_nodes(const std::shared_ptr<ProtocolContext>& context,
                                      const ProtocolStep& step, const ProtocolArgs& args,
                                      std::size_t first, std::size_t end) {
  Children<StepResult> children;
  for (std::size_t node = first; node < end; ++node) {
    children.push_back(send_to_node(context, node, step, args));
  }

  // Only the first request of an acquire hits a failpoint.
  std::optional<Failpoint> sent;
  const auto& acquire = args.reads ? context->protocol.read_acquire : context->protocol.acquire;
  if (first == 0 && &step == acquire.data()) sent = Failpoint::acquire_sent;
  const Instant far_future = context->env.now() + std::chrono::days(365);  // Each call times out.
  return quorum(context->env, args.thread, std::move(children), (end - first) / 2 + 1, far_future,
                sent);
}

// Sends the step to the first node or to all nodes, and returns the result of their majority.
Task<StepResult> send_step(std::shared_ptr<ProtocolContext> context, const ProtocolStep& step,
                           ProtocolArgs args) {
  const std::size_t nodes = context->protocol.quorum ? context->nodes.size() : 1;
  Tally<StepResult> tally;
  if (!context->protocol.sequential) {
    tally = co_await send_to_nodes(context, step, args, 0, nodes);
    co_return majority_result(tally);
  }

  // Ask every node in turn, even after the majority is decided.
  tally.need = nodes / 2 + 1;
  for (std::size_t node = 0; node < nodes; ++node) {
    const Tally<StepResult> one = co_await send_to_nodes(context, step, args, node, node + 1);
    tally.votes.push_back(one.votes.front());
    tally.yes += one.yes;
  }
  co_return majority_result(tally);
}

}  // namespace

Task<StepResult> run_steps(std::shared_ptr<ProtocolContext> context,
                           const std::vector<ProtocolStep>& steps, ProtocolArgs args) {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (i > 0) {
      co_await HitFailpoint(context->env, Failpoint::protocol_step);
    }
    const ProtocolStep& step = steps[i];
    StepResult end = co_await send_step(context, step, args);
    if (end.status != StepStatus::done) co_return end;
  }
  co_return StepResult();
}

}  // namespace holdfast::clients
