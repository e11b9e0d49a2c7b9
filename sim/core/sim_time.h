// SimTime is the simulator's global time. Simulated processes can read only their own clocks.
#pragma once

#include <chrono>
#include <cstdint>

namespace holdfast::sim {

using Duration = std::chrono::nanoseconds;
struct SimClock {
  using duration = Duration;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<SimClock, duration>;
  static constexpr bool is_steady = true;
};
using SimTime = SimClock::time_point;

}  // namespace holdfast::sim
