// Notifier runs lock-loss callbacks on its own thread, so that they cannot block the event loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>

#include "lockcore/src/blocking/executor.h"
#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

class Notifier {
 public:
  // Starts the thread. Throws std::system_error.
  Notifier();
  Notifier(const Notifier&) = delete;
  Notifier& operator=(const Notifier&) = delete;

  // These implement the methods of Executor.
  void notify(Loss loss);
  void cancel_callbacks(const void* lock);
  // Delivers the queued losses and stops the thread. Does not wait if called from a callback.
  static void finish(std::shared_ptr<Notifier> notifier);

 private:
  void serve();

  std::mutex mutex_;
  std::deque<Loss> losses_;
  bool finished_ = false;
  const void* running_for_ = nullptr;  // The lock whose callback is running.
  // Counters to wait on: one for changes to losses_ or finished_, and one for finished callbacks.
  // They replace condition variables, which a forked child cannot destroy if they had waiters.
  std::atomic<std::uint32_t> changes_ = 0;
  std::atomic<std::uint32_t> ends_ = 0;
  std::optional<ServiceThread> thread_;
  std::shared_ptr<Notifier> self_;  // Keeps this object alive while a detached thread finishes.
};

}  // namespace holdfast::detail
