// Notifier runs lock-loss callbacks on its own thread, so that they cannot block the event loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>

#include <holdfast/observer.h>

#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

using LossCallback = std::function<void(LossReason)>;

class Notifier {
 public:
  // Starts the thread. Throws std::system_error.
  Notifier();
  Notifier(const Notifier&) = delete;
  Notifier& operator=(const Notifier&) = delete;

  struct Loss {
    const void* lock = nullptr;  // Identifies the lock for cancel_callbacks().
    std::stop_source lost{std::nostopstate};
    std::shared_ptr<const LossCallback> callback = nullptr;
    LossReason reason = LossReason::expired;
  };
  // Queues `loss`. The notifier thread stops its token and then runs its callback. Thread-safe.
  void notify(Loss loss);
  // Cancels the queued callbacks for `lock` and waits for a running one, unless called from a
  // callback. Queued stop requests are still delivered.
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
