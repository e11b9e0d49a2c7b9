// Timeouts of blocked clients. Like Redis, they use the wall clock and fire 1 ms past the deadline.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "sim/core/node.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim::redis {

// Returns true for 0, and for timeouts that would overflow Duration (over 200 years).
inline bool is_infinite_timeout(std::int64_t timeout_ms) {
  return timeout_ms <= 0 || timeout_ms >= 7'000'000'000'000;
}

// Returns the wall clock reading at which the timeout fires.
inline Duration timeout_deadline(Duration wall_now, std::int64_t timeout_ms) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(wall_now);
  return now + std::chrono::milliseconds(timeout_ms + 1);
}

// A blocked client whose timeout expired at wall clock time `end`.
struct OverdueWait {
  Duration end{};
  SessionId session = 0;
  auto operator<=>(const OverdueWait&) const = default;
};

}  // namespace holdfast::sim::redis
