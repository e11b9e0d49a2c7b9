// SharedLoop lets many blocking threads share one EventLoop (the leader/followers pattern).
//
// A thread that calls run() while the loop is free becomes the leader. It runs the loop itself, so
// an uncontended call needs no context switch. Other callers post their tasks to the leader and
// sleep. The leader steps down when its task has finished or no replies are outstanding.
//
// A background thread leads when no caller does. It finishes the sleeping callers' tasks and
// handles timers, late replies and lost connections. While callers keep the loop busy it mostly
// sleeps, and a departing leader wakes it only if work is due before its next wakeup.
//
// While any caller waits, the leader or the background thread watches the sockets. A release is
// announced by a pub/sub message, which no outstanding reply would make a thread wait for.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include <holdfast/event_loop.h>
#include <holdfast/task.h>

#include "lockcore/src/io/at_fork.h"
#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

class SharedLoop final : private BeforeSleepHook {
 public:
  // Starts the background thread. Throws std::system_error.
  SharedLoop();
  ~SharedLoop();
  SharedLoop(const SharedLoop&) = delete;
  SharedLoop& operator=(const SharedLoop&) = delete;

  EventLoop& loop() noexcept { return *loop_; }

  // Calls `begin` on the loop and blocks until the returned task finishes. Thread-safe, but must
  // not be called from the loop. Returns false in a forked child, or if the loop was closed first.
  bool run(std::function<Task<void>()> begin);

  // Stops the leader and the background thread. Afterwards only the calling thread uses the loop.
  // A forked child must neither close nor destroy this object.
  void close();
  // Destroys the loop and its tasks, which makes pending run() calls return. Call after close().
  void end() noexcept;
  // Returns true in a child process that inherited this object through fork().
  bool forked() const noexcept { return forked_.load(std::memory_order_relaxed); }
  bool closed() const noexcept { return closed_; }

 private:
  struct Call;
  struct CompletionGuard;
  static Task<void> run_task(CompletionGuard guard, Task<void> task);
  static void start(void* box, bool run);

  void before_sleep() override;
  void lead_for(const Call& call);
  void step_down();
  Instant next_run_time();
  void set_watching(bool watch) noexcept;
  void wake_background() noexcept;
  void run_background();
  void sleep(std::unique_lock<std::mutex>& lock, Instant until, bool watch);

  std::unique_ptr<EventLoop> loop_;
  std::uint64_t unfinished_ = 0;  // Number of running tasks. Used only by the leader.
  std::function<bool()> is_drained_;
  std::vector<std::shared_ptr<Call>> ended_;  // Finished calls whose threads must be woken.
  std::atomic<bool> forked_ = false;
  std::atomic<bool> closed_ = false;  // Written under mutex_.
  int wake_fd_ = -1;                  // An eventfd that wakes the background thread.
  int watch_fd_ = -1;                 // An epoll set that reports the loop's work while watching_.

  std::mutex mutex_;                     // Guards the fields below.
  std::condition_variable leader_left_;  // Signals close() that the leader has left.
  bool has_leader_ = false;
  std::uint64_t leads_ = 0;            // How many times a caller has become the leader.
  bool watching_ = false;              // The background thread is polling the loop's descriptor.
  Instant wakes_at_ = Instant::min();  // When the background thread wakes up by itself.
  bool work_due_soon_ = false;         // The last leader left work that is due soon.
  bool woken_ = false;                 // A wakeup is pending.
  const AtFork at_fork_{mutex_, [this] { forked_ = true; }};
  std::optional<ServiceThread> thread_;
};

}  // namespace holdfast::detail
