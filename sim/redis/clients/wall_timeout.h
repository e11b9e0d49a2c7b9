// Timeouts of clients count by the wall clock (FID-E21): they are over when its millisecond is
// beyond the last one.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "sim/core/sim_time.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

// A wait of that many milliseconds never ends: 0, or more than an instant can hold (200 years).
inline bool is_infinite_timeout(std::int64_t timeout_ms) {
  return timeout_ms <= 0 || timeout_ms >= 7'000'000'000'000;
}

// The reading of the clock at which it is over.
inline Duration timeout_deadline(Duration wall_now, std::int64_t timeout_ms) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(wall_now);
  return now + std::chrono::milliseconds(timeout_ms + 1);
}

// A client's wait that is over, since the wall clock read `end`.
struct OverdueWait {
  Duration end{};
  SessionId session = 0;
  auto operator<=>(const OverdueWait&) const = default;
};

}  // namespace holdfast::sim::redis
