// Alarm: one action at an instant on a LoopCore, for code that is no coroutine.
#pragma once

#include <cstdint>
#include <utility>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {

class Alarm {
 public:
  Alarm() = default;
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;
  ~Alarm() { cancel(); }

  // Instead of what was set before. `core` outlives the alarm; `action` may set it again.
  void set(LoopCore& core, Instant at, LoopCore::Action action) {
    cancel();
    core_ = &core;
    action_ = std::move(action);
    core.at(at, {&fire, this}, place_);
  }
  void cancel() noexcept {
    if (place_ != 0) core_->cancel(place_);
  }

 private:
  static void fire(void* object, bool run) {
    const auto action = std::exchange(static_cast<Alarm*>(object)->action_, nullptr);
    if (run) action();
  }

  LoopCore* core_ = nullptr;
  LoopCore::Action action_ = {};
  std::uint64_t place_ = 0;
};

}  // namespace holdfast::detail
