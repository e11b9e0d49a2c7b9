// The Executor for real servers: a SharedLoop for the calls, and a Notifier for the losses.
#pragma once

#include <memory>
#include <utility>

#include "lockcore/src/blocking/executor.h"
#include "lockcore/src/io/notifier.h"
#include "lockcore/src/io/shared_loop.h"

namespace holdfast::detail {

class ThreadExecutor final : public Executor {
 public:
  // Starts both threads. Throws std::system_error.
  ThreadExecutor() = default;
  ~ThreadExecutor() override;

  EventLoop& env() noexcept override { return loop_.loop(); }
  Instant now() noexcept override { return boottime_now(); }
  bool run(std::function<Task<void>()> begin) override { return loop_.run(std::move(begin)); }
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& wakeup,
            const std::stop_token& stop, const std::function<Instant()>& deadline) override;
  void notify(Loss loss) override { notifier_->notify(std::move(loss)); }
  void cancel_callbacks(const void* lock) override { notifier_->cancel_callbacks(lock); }
  void close() override { loop_.close(); }
  void end() override;
  bool closed() const noexcept override { return loop_.closed(); }
  bool forked() const noexcept override { return loop_.forked(); }
  void leak_after_fork(const std::shared_ptr<void>& what) override;

 private:
  SharedLoop loop_;
  const std::shared_ptr<Notifier> notifier_ = std::make_shared<Notifier>();
};

}  // namespace holdfast::detail
