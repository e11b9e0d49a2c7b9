// Measures how a wall clock relates to host time, so that MONITOR's timestamps can be converted.
#pragma once

#include <functional>

#include <holdfast/time.h>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"

namespace holdfast::live {

// A wall clock minus the host's CLOCK_BOOTTIME, accurate to within `error`.
struct ClockReading {
  Duration wall_minus_host{};
  Duration error{};

  // Returns true if the readings are equal within their errors, so the clock has not jumped.
  bool agrees_with(const ClockReading& other) const;
};

// Calls `wall_now` repeatedly, and uses its fastest call. A single call would not do: a busy host
// can suspend the thread for milliseconds between reading one clock and reading the other.
ClockReading read_clock(const std::function<WallInstant()>& wall_now);
// Reads the server's clock with TIME. Throws EnvironmentFailure if TIME fails.
ClockReading read_clock(CommandConnection& server);
ClockReading read_host_clock();

}  // namespace holdfast::live
