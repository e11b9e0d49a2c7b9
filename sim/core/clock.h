// The clock of one process or node, as a function of simulation time. It can be skewed, drift, jump
// and freeze. All arithmetic is in integers, so read() and when() agree to the nanosecond.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/core/sim_time.h"

namespace holdfast::sim {

class Clock {
 public:
  Clock() = default;
  // Creates a clock that shows `reading` at time zero and runs `rate_ppm` parts per million fast.
  Clock(Duration reading, std::int64_t rate_ppm);

  // Returns the reading at `now`, rounded down. `now` must not precede the clock's last change.
  Duration read(SimTime now) const {
    if (rate_ppm_ == 0 && !frozen_) return reading_ + (now - anchor_);
    return read_at_rate(now);
  }
  // Returns the earliest time, not before `now`, at which read() >= `reading` at the current rate.
  // Returns nullopt if the clock is frozen below `reading` or the result overflows SimTime.
  std::optional<SimTime> when(Duration reading, SimTime now) const {
    std::int64_t missing = 0;
    std::int64_t time = 0;
    if (rate_ppm_ != 0 || frozen_ ||
        __builtin_sub_overflow(reading.count(), read(now).count(), &missing) ||
        __builtin_add_overflow(now.time_since_epoch().count(), missing, &time)) {
      return when_at_rate(reading, now);
    }
    return missing > 0 ? SimTime(Duration(time)) : now;
  }

  void step(SimTime now, Duration by);                // A negative `by` jumps backward.
  void set_rate(SimTime now, std::int64_t rate_ppm);  // Clamps the rate to at least -999,999.
  void freeze(SimTime now);
  void unfreeze(SimTime now);
  bool frozen() const { return frozen_; }
  std::int64_t rate_ppm() const { return rate_ppm_; }

 private:
  Duration read_at_rate(SimTime now) const;
  std::optional<SimTime> when_at_rate(Duration reading, SimTime now) const;
  void move_anchor(SimTime now);

  SimTime anchor_{};    // The time of the clock's last change.
  Duration reading_{};  // The reading at anchor_, in whole nanoseconds.
  // The fraction of reading_, in millionths of a nanosecond. It prevents cumulative rounding error.
  std::int64_t fraction_ = 0;
  std::int64_t rate_ppm_ = 0;
  bool frozen_ = false;
};

}  // namespace holdfast::sim
