// UvLoop is a LoopCore that also runs a libuv loop, for the listening sockets of the proxy.
#pragma once

#include <uv.h>

#include <system_error>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::util {

class UvLoop final : public detail::LoopCore {
 public:
  // Throws std::system_error if a descriptor cannot be created.
  UvLoop() {
    int error = uv_loop_init(&loop_);
    if (error == 0) error = uv_poll_init(&loop_, &core_events_, descriptor());
    if (error != 0) throw std::system_error(-error, std::generic_category(), "libuv");
    core_events_.data = this;
    uv_poll_start(&core_events_, UV_READABLE, [](uv_poll_t* handle, int, int) {
      static_cast<UvLoop*>(handle->data)->LoopCore::poll(/*block=*/false);
    });
  }
  // All other handles must be closed or closing.
  ~UvLoop() override {
    discard_events();
    uv_close(reinterpret_cast<uv_handle_t*>(&core_events_), nullptr);
    uv_run(&loop_, UV_RUN_DEFAULT);  // Lets the handles finish closing.
    uv_loop_close(&loop_);
  }

  uv_loop_t* uv() noexcept { return &loop_; }

 private:
  void poll(bool block) override { uv_run(&loop_, block ? UV_RUN_ONCE : UV_RUN_NOWAIT); }

  uv_loop_t loop_{};
  uv_poll_t core_events_{};  // Watches the timers and wakeups of the LoopCore.
};

}  // namespace holdfast::util
