// True time: what the simulator's kernel counts and every verdict is given in. No process can read
// it.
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
