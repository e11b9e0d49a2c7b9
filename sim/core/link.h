// Types that describe the latency, faults and traffic of a network link.
#pragma once

#include <cstdint>

#include "sim/core/sim_time.h"

namespace holdfast::sim {

// The distribution of one-way message delays. LatencyTable defines its shape.
struct Latency {
  Duration median = std::chrono::microseconds(200);
  Duration p99 = std::chrono::milliseconds(1);
  friend bool operator==(const Latency&, const Latency&) = default;
};

enum class PartitionMode : std::uint8_t {
  hold,    // Packets are lost. The sender holds its data until a retransmission gets through.
  refuse,  // Open connections are reset and new ones are refused.
  stall,   // Like `buffer` in both directions, but only for the connections that are open.
  buffer,  // Messages wait on the way, and are delivered as soon as the partition heals.
};
enum class Direction : std::uint8_t { both, to_server, to_client };

// Link counters since the start of the run.
struct Traffic {
  std::uint64_t requests = 0;  // Requests that reached the server.
  std::uint64_t impeded = 0;   // Messages and connections that a fault blocked or delayed.
};

// The combined effect of all active partitions on one link.
struct LinkPartition {
  bool holds_to_server = false;
  bool holds_to_client = false;
  bool refuses = false;
  bool stalls = false;
  bool loses_packets = false;  // What is held needs a retransmission.
  bool holds() const { return holds_to_server || holds_to_client; }
  bool any() const { return holds() || refuses || stalls; }
};

}  // namespace holdfast::sim
