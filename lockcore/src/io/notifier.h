// Notifier: the thread on which the owners of lost locks are told. Internal to this folder.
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
    const void* lock = nullptr;  // whose loss, see forget()
    std::stop_source lost{std::nostopstate};
    std::shared_ptr<const LossCallback> callback = nullptr;
    LossReason reason = LossReason::expired;
  };
  // Requests the stop, then calls back, on the thread, in the order of the calls. Any thread.
  void tell(Loss loss);
  // No callback of that lock runs after this has returned, except the one that calls it. Stops are
  // requested all the same.
  void forget(const void* lock);
  // Tells what is left and ends the thread. From a callback: does not wait for it.
  static void finish(std::shared_ptr<Notifier> notifier);

 private:
  void serve();

  std::mutex mutex_;
  std::deque<Loss> losses_;
  bool finished_ = false;
  const void* telling_ = nullptr;  // the lock whose callback runs
  // Grow with each change of losses_ and finished_, and each end of a callback. Waited on without
  // the mutex: a condition variable that a thread waits for cannot be destroyed in a forked child.
  std::atomic<std::uint32_t> changes_ = 0;
  std::atomic<std::uint32_t> ends_ = 0;
  std::optional<ServiceThread> thread_;
  std::shared_ptr<Notifier> self_;  // while nobody else keeps a thread that ends by itself
};

}  // namespace holdfast::detail
