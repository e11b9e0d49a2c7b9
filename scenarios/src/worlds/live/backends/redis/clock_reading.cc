#include "scenarios/src/worlds/live/backends/redis/clock_reading.h"

#include <chrono>

#include "scenarios/src/model/text/duration.h"
#include "sim/os/environment_failure.h"
#include "sim/os/fault_evidence.h"

namespace holdfast::live {

using namespace std::chrono_literals;

bool ClockReading::agrees_with(const ClockReading& other) const {
  const Duration apart = std::chrono::abs(wall_minus_host - other.wall_minus_host);
  return apart <= error + other.error;
}

ClockReading read_clock(const std::function<WallInstant()>& wall_now) {
  constexpr int kSamples = 32;
  constexpr Duration kResolution = 1us;  // That of TIME and of MONITOR.

  ClockReading best;
  for (int i = 0; i < kSamples; ++i) {
    const Instant before = os::host_now();
    const WallInstant wall = wall_now();
    const Duration half = (os::host_now() - before) / 2;

    // Assume that the clock was read in the middle of the call. The error is then at most half of
    // the call's duration.
    if (i > 0 && half + kResolution >= best.error) continue;
    best = {wall.time_since_epoch() - (before + half).time_since_epoch(), half + kResolution};
  }
  return best;
}

ClockReading read_clock(CommandConnection& server) {
  return read_clock([&server] {
    const auto time = server.try_call({"TIME"}, 5s);
    if (!time || time->elements.size() != 2) {
      throw os::EnvironmentFailure("cannot read a Redis server's clock with TIME: " +
                                   (time ? time->text : server.last_error()));
    }
    return WallInstant(model::parse_number<std::int64_t>(time->elements[0].text).value_or(0) * 1s +
                       model::parse_number<std::int64_t>(time->elements[1].text).value_or(0) * 1us);
  });
}

ClockReading read_host_clock() {
  return read_clock(
      [] { return WallInstant(std::chrono::system_clock::now().time_since_epoch()); });
}

}  // namespace holdfast::live
