// Alarm is a one-shot timer that runs a callback on a LoopCore.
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

  // Schedules `action`, replacing any pending one. `action` may call set(). `core` must outlive
  // this.
  void set(LoopCore& core, Instant at, LoopCore::Action action) {
    cancel();
    core_ = &core;
    action_ = std::move(action);
    core.at(at, {&fire, this}, handle_);
  }
  void cancel() noexcept {
    if (handle_ != 0) core_->cancel(handle_);
  }

 private:
  static void fire(void* object, bool run) {
    const auto action = std::exchange(static_cast<Alarm*>(object)->action_, nullptr);
    if (run) action();
  }

  LoopCore* core_ = nullptr;
  LoopCore::Action action_ = {};
  std::uint64_t handle_ = 0;
};

}  // namespace holdfast::detail
