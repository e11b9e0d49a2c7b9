#include "lockcore/src/io/notifier.h"

#include <utility>

namespace holdfast::detail {

Notifier::Notifier() {
  thread_.emplace("holdfast-notify", [this] { serve(); });
}

void Notifier::notify(Loss loss) {
  {
    const std::lock_guard lock(mutex_);
    losses_.push_back(std::move(loss));
  }
  ++changes_;
  changes_.notify_one();
}

void Notifier::cancel_callbacks(const void* lock) {
  const bool inside = thread_->is_current();
  for (;;) {
    const std::uint32_t ends = ends_;
    {
      const std::lock_guard guard(mutex_);
      for (Loss& loss : losses_) {
        if (loss.lock == lock) loss.callback = nullptr;
      }
      if (running_for_ != lock || inside) return;
    }
    ends_.wait(ends);
  }
}

void Notifier::finish(std::shared_ptr<Notifier> notifier) {
  Notifier& self = *notifier;
  {
    const std::lock_guard lock(self.mutex_);
    self.finished_ = true;
    if (self.thread_->is_current()) self.self_ = std::move(notifier);
  }
  ++self.changes_;
  self.changes_.notify_one();
  if (notifier) {
    self.thread_->join();
  } else {
    self.thread_->detach();
  }
}

void Notifier::serve() {
  std::unique_lock lock(mutex_);
  for (;;) {
    const std::uint32_t changes = changes_;
    if (!losses_.empty()) {
      Loss loss = std::move(losses_.front());
      losses_.pop_front();
      running_for_ = loss.lock;
      lock.unlock();
      loss.deliver();
      loss = Loss();
      lock.lock();
      running_for_ = nullptr;
      ++ends_;
      ends_.notify_all();
      continue;
    }
    if (finished_) break;
    lock.unlock();
    changes_.wait(changes);
    lock.lock();
  }
  const std::shared_ptr<Notifier> last = std::move(self_);
  lock.unlock();  // Destroying `last` may destroy the mutex.
}

}  // namespace holdfast::detail
