// ClockTimeline records the jumps and rate changes of one server's wall clock during a run. It
// converts server timestamps, such as command and expiry times, to host time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::live {

// At host time `from`, a clock reads `wall`. From then on, it drifts by `ppm`.
struct ClockSetting {
  Instant from;
  WallInstant wall;
  std::int64_t ppm = 0;
};

struct TimeRange {
  Instant earliest, latest;  // Both belong to the range.

  bool operator==(const TimeRange&) const = default;
};

class ClockTimeline {
 public:
  // `wall_minus_host` is the unskewed wall clock minus the host's CLOCK_BOOTTIME.
  explicit ClockTimeline(Duration wall_minus_host)
      : settings_{{Instant(), WallInstant(wall_minus_host)}} {}

  void record_change(const ClockSetting& setting) { settings_.push_back(setting); }

  // Returns the server's wall time at host time `at`.
  WallInstant wall(Instant at) const;
  // Returns the first and the last host time in `range` at which the server's clock read `wall`.
  // They differ if the clock was frozen or jumped back. Returns nothing if there is no such time.
  std::optional<TimeRange> host_times(WallInstant wall, TimeRange range) const;
  // Returns the host time at which the clock will read `wall` if it keeps the rate that it has at
  // `now`. Returns nothing if the clock is frozen.
  std::optional<Instant> at_present_rate(WallInstant wall, Instant now) const;
  // Returns the first host time at or after `from` when the clock reads at least `wall`, if any.
  std::optional<Instant> host_time_at(WallInstant wall, Instant from) const;

 private:
  const ClockSetting& setting_at(Instant at) const;

  std::vector<ClockSetting> settings_;
};

}  // namespace holdfast::live
