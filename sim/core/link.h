// Network: connections between client processes and servers as ordered streams with latency, cuts,
// resets and late delivery. A late packet is late, not gone.
#pragma once

#include <cstdint>

#include "sim/core/sim_time.h"

namespace holdfast::sim {

// A latency distribution as an integer table of quantiles (no libm in a run).
struct Latency {
  Duration median = std::chrono::microseconds(200);
  Duration p99 = std::chrono::milliseconds(1);
  friend bool operator==(const Latency&, const Latency&) = default;
};

enum class PartitionMode : std::uint8_t {
  hold,    // data is kept and delivered when the cut ends (or the caller times out meanwhile)
  refuse,  // connections die, new ones are refused
};
enum class Direction : std::uint8_t { both, to_server, to_client };

// What was counted since the run began.
struct Traffic {
  std::uint64_t requests = 0;  // that reached the server
  std::uint64_t impeded = 0;   // messages and connections that met a cut, or were delayed
};

// All that is cut of one link.
struct LinkPartition {
  bool holds_to_server = false;
  bool holds_to_client = false;
  bool refuses = false;
  bool holds() const { return holds_to_server || holds_to_client; }
  bool any() const { return holds() || refuses; }
};

}  // namespace holdfast::sim
