// Timeouts of blocked clients. Like Redis, they use the wall clock and fire 1 ms past the deadline.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "sim/core/node.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim::redis {

// Returns the wall clock reading at which the timeout fires.
inline Duration timeout_deadline(Duration wall_now, std::int64_t timeout_ms) {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(wall_now);
  return now + std::chrono::milliseconds(timeout_ms + 1);
}

// Returns the deadline of a blocking command. There is none for 0, or for a timeout that would
// overflow Duration (over 200 years).
inline std::optional<Duration> blocking_deadline(Duration wall_now, std::int64_t timeout_ms) {
  if (timeout_ms <= 0 || timeout_ms >= 7'000'000'000'000) return std::nullopt;
  return timeout_deadline(wall_now, timeout_ms);
}

// A blocked client whose timeout expired at wall clock time `end`.
struct OverdueWait {
  Duration end{};
  SessionId session = 0;
  auto operator<=>(const OverdueWait&) const = default;
};

}  // namespace holdfast::sim::redis
