// Executor is the blocking API's only access to time and threads. It adds to Env what a blocking
// call needs. io/thread_executor.h is the production implementation, and the simulator has another.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <utility>

#include <holdfast/env.h>
#include <holdfast/observer.h>
#include <holdfast/task.h>

namespace holdfast::detail {

using LossCallback = std::function<void(LossReason)>;

// The notification that a Lock has lost its lease.
struct Loss {
  const void* lock = nullptr;  // Identifies the lock for cancel_callbacks().
  std::stop_source lost{std::nostopstate};
  std::shared_ptr<const LossCallback> callback = nullptr;
  LossReason reason = LossReason::expired;

  // Stops the token, and then runs the callback.
  void deliver() {
    if (lost.stop_possible()) lost.request_stop();
    if (callback) (*callback)(reason);
  }
};

// Any of a Client's threads may call the methods, unless stated otherwise.
class Executor {
 public:
  virtual ~Executor() = default;

  // Returns the event loop. Only tasks may use it, and only until end().
  virtual Env& env() noexcept = 0;
  // Reads the clock of env(), also after end().
  virtual Instant now() noexcept = 0;

  // Calls `begin` on the loop and blocks until the returned task finishes. Must not be called from
  // the loop. Returns false in a forked child, or if the executor was closed first.
  virtual bool run(std::function<Task<void>()> begin) = 0;
  // Like run(), for a task without a time limit. A simulation throws if it does not finish.
  virtual bool run_unlimited(std::function<Task<void>()> begin) { return run(std::move(begin)); }
  // Like run(), for a task that a destructor may start. A simulation throws from a later call.
  virtual bool run_nothrow(std::function<Task<void>()> begin) { return run(std::move(begin)); }
  // Blocks until `stop` is requested or the time that `deadline` returns has come. Holds `lock`
  // only while it calls `deadline`. Whoever makes that time earlier must notify `wakeup`.
  virtual void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& wakeup,
                    const std::stop_token& stop, const std::function<Instant()>& deadline) = 0;

  // Queues `loss`, which is delivered outside the loop.
  virtual void notify(Loss loss) = 0;
  // Cancels the queued callbacks for `lock` and waits for a running one, unless called from a
  // callback. Queued stop requests are still delivered.
  virtual void cancel_callbacks(const void* lock) = 0;

  // Stops the loop. Afterwards only the calling thread uses env().
  virtual void close() = 0;
  // Destroys the tasks, which makes pending run() calls return, and delivers the queued losses.
  // Call it after close().
  virtual void end() = 0;
  virtual bool closed() const noexcept = 0;

  // Returns true in a child process that inherited the executor through fork().
  virtual bool forked() const noexcept { return false; }
  // Keeps an object forever. A forked child must not destroy what other threads were using.
  virtual void leak_after_fork(const std::shared_ptr<void>&) {}
};

}  // namespace holdfast::detail
