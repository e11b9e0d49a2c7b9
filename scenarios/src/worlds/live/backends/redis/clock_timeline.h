// ClockTimeline records the jumps and rate changes of one server's wall clock during a run. It
// converts server timestamps, such as command and expiry times, to host time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::live {

class ClockTimeline {
 public:
  // `wall_minus_host` is the unskewed wall clock minus the host's CLOCK_BOOTTIME.
  explicit ClockTimeline(Duration wall_minus_host) : wall_minus_host_(wall_minus_host) {
    segments_.push_back({Instant(), Duration::zero(), 0});
  }

  // Records that at host time `from` the server's clock is `ahead` and starts to drift by `ppm`.
  void record_change(Instant from, Duration ahead, std::int64_t ppm) {
    segments_.push_back({from, ahead, ppm});
  }

  // Returns the server's wall time at host time `at`.
  WallInstant wall(Instant at) const;
  // Returns the last host time up to `latest` at which the server's clock read `wall`. Returns
  // `latest` if the clock was frozen or jumped over that value.
  Instant host_before(WallInstant wall, Instant latest) const;
  // Returns the host time at which the clock will read `wall` if it keeps the rate that it has at
  // `now`. Returns nothing if the clock is frozen.
  std::optional<Instant> at_present_rate(WallInstant wall, Instant now) const;
  // Returns the first host time at or after `from` when the clock reads at least `wall`, if any.
  std::optional<Instant> host_time_at(WallInstant wall, Instant from) const;

 private:
  struct Segment {
    Instant from;
    Duration ahead;
    std::int64_t ppm;
  };
  const Segment& segment_at(Instant at) const;
  WallInstant wall_time_in(const Segment& segment, Instant at) const;
  std::optional<Instant> solve(const Segment& segment, WallInstant wall) const;

  Duration wall_minus_host_;
  std::vector<Segment> segments_;
};

}  // namespace holdfast::live
