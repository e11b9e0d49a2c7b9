// A target of the differential fuzzer: a master and its replica, either real or simulated. The
// clocks are frozen except for explicit jumps, and active expiry is off.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/redis/version.h"
#include "tests/conformance/differential/sequence.h"

namespace holdfast::conformance {

class Target {
 public:
  Target() = default;
  Target(const Target&) = delete;
  Target& operator=(const Target&) = delete;
  virtual ~Target() = default;

  // Empties the servers, opens new connections and resets the clocks to kEpoch.
  virtual void begin() = 0;
  virtual void send(int connection, std::span<const Command> commands) = 0;
  // Returns the unread replies, after waiting for up to `wanted` of them. A closed connection
  // yields an error reply.
  virtual std::vector<Reply> take(int connection, std::size_t wanted) = 0;
  // Waits until the server has read all commands and has timed out overdue blocked clients.
  virtual void settle() = 0;
  virtual void step_clocks(Duration by) = 0;
  virtual void wait_for_replica() = 0;
  // Changes the roles and waits for the new replica to catch up.
  virtual void change_roles(Roles roles) = 0;
  // Returns the first server's INFO, read over a separate connection.
  virtual std::string info() = 0;
};

std::unique_ptr<Target> make_simulated_target(
    sim::RedisVersion version = sim::RedisVersion::redis_7_0);
// Starts real servers from the binary `server`, or from the installed one if it is empty.
std::unique_ptr<Target> make_real_target(const std::string& server);

}  // namespace holdfast::conformance
