// The input of the differential fuzzer: a sequence of steps on a few connections.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

namespace holdfast::conformance {

inline constexpr int kConnections = 3;  // Connections 0 to 2 go to the master.
inline constexpr int kOnReplica = 3;    // This connection goes to the replica.
inline constexpr int kAllConnections = 4;

// Which of the two servers is the master. Initially it is the first.
enum class Roles : std::uint8_t { unchanged, two_masters, first_is_master, second_is_master };

struct FuzzStep {
  int connection = 0;      // A step on kOnReplica first waits for the replica to catch up.
  bool pipelined = false;  // Sent in one write with the connection's next command.
  Command command = {};    // Empty for a role change or a clock jump.
  Duration clock_step{};
  Roles roles = Roles::unchanged;
};
using Sequence = std::vector<FuzzStep>;

// Formats a sequence with one step per line.
std::string text_of(const Sequence& sequence);

// Generates sequence `number` of a seed, deterministically. `roles` enables role changes.
Sequence generate(std::uint64_t seed, std::uint64_t number, bool roles = false);
// Generates a sequence from queue_templates(). It also compares the keyspace events and the
// replica.
// Unless `frozen_clock`, it omits the commands whose result depends on the exact time.
Sequence generate_for_queues(std::uint64_t seed, std::uint64_t number, bool frozen_clock);

}  // namespace holdfast::conformance
