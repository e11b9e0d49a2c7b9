// The steps of a lock protocol, sent to its nodes: exactly what the file says and nothing more.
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
#include "scenarios/format/model.h"

namespace holdfast::workload {

// One process's side of a protocol; lives as long as anything of it runs.
struct ProtocolSide {
  Env& env;
  std::vector<Endpoint> nodes;
  const scenario::Protocol& protocol;  // outlives the run
  std::string process_token;
  Observer& observer;
  std::uint64_t acquisitions = 0;
  Connector connector = Connector(env, nodes);
  std::vector<std::shared_ptr<RedisClient>> connections = {};  // by node, once needed

  RedisClient& connection(std::size_t node);
};

// What one use of the protocol's steps works on.
struct ProtocolUse {
  std::string key;
  std::string token;
  Duration lease{};
  Duration request_timeout{};
  WallInstant lease_end{};  // by the client's wall clock, when the command is sent
};

// The step's command, with what stands for the key, the token and the lease.
Command command_of(const scenario::ProtocolStep& step, const ProtocolUse& use);

// "OK, the file expects 1": an answer after which the protocol does not go on; empty: it does.
std::string unexpected(const scenario::ProtocolStep& step, const ProtocolUse& use,
                       const Reply& reply);

enum class StepsEnd : std::uint8_t {
  done,
  refused,  // a step was answered otherwise than the file expects
  unknown,  // a step had no answer
};

// Runs the steps in order, each on the first node, or with "quorum" on all (one after the other
// when "sequential") with a majority as expected. Between two steps the client passes
// Point::protocol_step. `steps` are of the protocol.
Task<StepsEnd> run_steps(std::shared_ptr<ProtocolSide> side,
                         const std::vector<scenario::ProtocolStep>& steps, ProtocolUse use);

// A random token of 128 bits, as 32 hex digits.
std::string random_token(Env& env);

}  // namespace holdfast::workload
