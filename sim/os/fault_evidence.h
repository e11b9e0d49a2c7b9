// Evidence that a live fault took effect, and the clock that timestamps it.
#pragma once

#include <time.h>

#include <string>

#include <holdfast/time.h>

namespace holdfast::os {

// Returns CLOCK_BOOTTIME, which the runner and all client processes use for their events.
inline Instant host_now() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return Instant(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec));
}

// The fault took effect between `begun` and `verified`. Reports quote the `observation`.
struct FaultEvidence {
  Instant begun{};
  Instant verified{};
  std::string observation = {};
};

}  // namespace holdfast::os
