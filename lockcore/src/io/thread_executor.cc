#include "lockcore/src/io/thread_executor.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "lockcore/src/async/sleep.h"

namespace holdfast::detail {

ThreadExecutor::~ThreadExecutor() {
  if (!loop_.closed()) Notifier::finish(notifier_);  // The Client's constructor has failed.
}

void ThreadExecutor::wait(std::unique_lock<std::mutex>& lock, std::condition_variable& wakeup,
                          const std::stop_token& stop, const std::function<Instant()>& deadline) {
  // Poll for a stop request. A std::stop_callback would live on this thread's stack, which a forked
  // child may reuse before it requests the stop. Without a stop token, wait for a day at a time,
  // because an unlimited wait_for() would overflow.
  const Duration longest = stop.stop_possible() ? kStopPollInterval : std::chrono::days(1);
  while (!stop.stop_requested()) {
    const Instant end = deadline(), time = now();
    if (time >= end) return;
    wakeup.wait_for(lock, std::min(end - time, longest));
  }
}

void ThreadExecutor::end() {
  loop_.end();
  Notifier::finish(notifier_);
}

void ThreadExecutor::leak_after_fork(const std::shared_ptr<void>& what) {
  static auto* const kept = new std::vector<std::shared_ptr<void>>;
  const std::lock_guard lock(AtFork::global_mutex());
  kept->push_back(what);
}

}  // namespace holdfast::detail
