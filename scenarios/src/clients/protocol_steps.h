// Sends the commands of a protocol file to the lock's nodes and evaluates the replies.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/observer.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>

#include "lockcore/src/redis/connector.h"
#include "scenarios/src/model/model.h"

namespace holdfast::clients {

// The state that one client's driver, leases and background tasks share.
struct ProtocolContext {
  Env& env;
  std::vector<Endpoint> nodes;
  const model::Protocol& protocol;
  const model::ClientSpec& client;
  Observer& observer;
  std::uint64_t acquisitions = 0;
  Connector connector = Connector(env, nodes);
  std::vector<std::shared_ptr<RedisClient>> connections = {};  // One per node, opened on first use.

  RedisClient& connection(std::size_t node);
};

// The parameters of one lock operation, including the values of the commands' placeholders.
struct ProtocolArgs {
  std::string key;
  std::string token;
  Duration lease{};
  Duration request_timeout{};
  ThreadRole thread = ThreadRole::caller;  // The thread that sends the commands.
  WallInstant lease_end{};                 // The client's wall clock at sending time, plus `lease`.
  int permits = 1;
  bool reads = false;  // The operation uses the protocol's steps for readers.
};

// Builds the step's command, replacing placeholders such as $key, $token and $lease_ms.
Command build_command(const model::ProtocolStep& step, const ProtocolArgs& args);

// Returns "" if the reply is the expected one. Otherwise returns the error or the mismatch, such as
// "OK, the file expects 1".
std::string reply_mismatch(const model::ProtocolStep& step, const ProtocolArgs& args,
                           const Reply& reply);

enum class StepStatus : std::uint8_t {
  done,
  refused,  // A reply differed from the expected one.
  error,    // Redis replied with an error.
  unknown,  // A command got no reply.
};

struct StepResult {
  StepStatus status = StepStatus::done;
  std::string error = {};   // The text of an error reply, if there was one.
  bool all_replied = true;  // False if the step failed and some node had not replied.
};

// Runs `steps` in order until one fails, hitting the protocol_step failpoint between steps. Each
// step goes to the first node. With "quorum", it goes to all nodes and needs a majority. `steps`
// must belong to the context's protocol. Hits acquire_sent after submitting the first acquire step.
Task<StepResult> run_steps(std::shared_ptr<ProtocolContext> context,
                           const std::vector<model::ProtocolStep>& steps, ProtocolArgs args);

}  // namespace holdfast::clients
