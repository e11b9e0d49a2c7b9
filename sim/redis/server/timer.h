// A kernel event that keeps the earliest requested time. The callback must tolerate firing early,
// which is cheaper than rescheduling the event whenever a deadline is extended.
#pragma once

#include "sim/core/kernel.h"

namespace holdfast::sim::redis {

// Returns the earliest time `origin` + k * `period` that is later than `after`.
inline SimTime next_tick(SimTime origin, Duration period, SimTime after) {
  return origin + ((after - origin) / period + 1) * period;
}

class Timer {
 public:
  // Fires no later than at `time`.
  void arm(Kernel& kernel, SimTime time, Action action) {
    if (id_ && at_ <= time) return;
    kernel.cancel(id_);
    at_ = time;
    id_ = kernel.at(time, action);
  }
  void stop(Kernel& kernel) { kernel.cancel(id_); }
  void fired() { id_ = {}; }   // The callback must call this first.
  void forget() { id_ = {}; }  // Call this after the kernel has been reset.
  bool pending() const { return static_cast<bool>(id_); }

 private:
  EventId id_;
  SimTime at_{};
};

}  // namespace holdfast::sim::redis
