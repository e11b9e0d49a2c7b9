// A kernel event that keeps the earliest requested time. The callback must tolerate firing early,
// which is cheaper than rescheduling the event whenever a deadline is extended.
#pragma once

#include <functional>
#include <utility>

#include "sim/core/kernel.h"
#include "sim/redis/server/event_kinds.h"

namespace holdfast::sim::redis {

// Returns the earliest time `origin` + k * `period` that is later than `after`.
inline SimTime next_tick(SimTime origin, Duration period, SimTime after) {
  return origin + ((after - origin) / period + 1) * period;
}

class Timer {
 public:
  // `kind` is one of the constants in event_kinds.h.
  Timer(Kernel& kernel, std::uint32_t kind, std::function<void()> callback)
      : kernel_(kernel), kind_(kind), callback_(std::move(callback)) {}
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Fires no later than at `time`.
  void arm(SimTime time) {
    if (id_ && at_ <= time) return;
    stop();
    at_ = time;
    id_ = kernel_.at(time, {&fire, this, generation_, kind_});
  }
  void stop() { kernel_.cancel(id_); }
  // Disarms the timer without using the kernel. An event that is still pending will do nothing.
  void forget() {
    id_ = {};
    ++generation_;
  }
  bool pending() const { return static_cast<bool>(id_); }

 private:
  static void fire(void* self, std::uint64_t generation) {
    auto& timer = *static_cast<Timer*>(self);
    if (generation != timer.generation_) return;
    timer.id_ = {};
    timer.callback_();
  }

  Kernel& kernel_;
  std::uint32_t kind_;
  std::function<void()> callback_;
  EventId id_;
  SimTime at_{};
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
