// Driver: an event loop that many threads share. Internal to this folder.
//
// The thread that calls run() drives the loop itself when nobody else does ("leads"): it writes its
// commands, waits for their answers in the kernel and goes home with the result, without a word
// to any other thread. A second caller meanwhile hands its task to whoever leads and sleeps. The
// loop's own thread leads for those who sleep, and for timers. A leader leaves when its task is
// done, or has nothing to wait for but a timer.
//
//   who              leads
//   a caller         while an answer to its own task is owed
//   the loop thread  while an answer to a sleeping caller's task is owed; else one turn at a time
//
// While nobody calls, the loop thread watches the loop's descriptor: answers that nobody waits for,
// lost connections, timers. While callers lead one after the other it sleeps, and the caller that
// leaves wakes it only when something must be done before it wakes by itself: a service that takes
// one lock after the other pays nothing for the second thread.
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

class Driver final : private BeforeWaiting {
 public:
  // Starts the loop's thread. Throws std::system_error.
  Driver();
  ~Driver();  // after end()
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  EventLoop& loop() noexcept { return *loop_; }

  // Calls begin() on the loop and runs its task to its end. Any thread, but not from the inside of
  // the loop. False when the driver was closed before the end (the task is destroyed by then), and
  // in a forked child.
  bool run(std::function<Task<void>()> begin);

  // Waits for the leader, ends the loop's thread, and leaves the loop to the calling thread.
  void close();
  // Then: destroys the loop with all that is suspended in it, which ends every run() that is left.
  void end() noexcept;
  // The process is a child of the one that made the driver: its connections and threads are the
  // parent's.
  bool forked() const noexcept { return forked_.load(std::memory_order_relaxed); }
  // close() has been called, and the leader been told to stop.
  bool closed() const noexcept { return closed_; }

 private:
  struct Call;
  struct Finished;
  static Task<void> follow(Finished finished, Task<void> task);
  static void start(void* box, bool run);

  void before_waiting() override;
  void lead_for(const Call& call);
  void leave();
  Instant attention();
  void ring() noexcept;
  void serve();
  void rest(std::unique_lock<std::mutex>& lock, Instant until, bool watch);

  std::unique_ptr<EventLoop> loop_;
  std::uint64_t unfinished_ = 0;  // calls that were begun; for the leader
  std::function<bool()> nothing_owed_;
  std::vector<std::shared_ptr<Call>> ended_;  // in this turn: their threads are to be woken
  std::atomic<bool> forked_ = false;
  std::atomic<bool> closed_ = false;  // set under the mutex
  int wake_fd_ = -1;                  // of the loop's thread

  std::mutex mutex_;              // of what follows
  std::condition_variable left_;  // close() waits for the leader
  bool led_ = false;
  std::uint64_t leads_ = 0;            // by callers, so far
  bool watching_ = false;              // the loop's thread sees the descriptors itself
  Instant wakes_at_ = Instant::min();  // else: when it wakes by itself
  bool soon_ = false;                  // the last leader left something for the near future
  bool woken_ = false;                 // it was rung for, or will be at once
  const AtFork at_fork_{mutex_, [this] { forked_ = true; }};
  std::optional<ServiceThread> thread_;
};

// In a forked child: what other threads may have been in the middle of is not taken apart.
void keep_for_ever(std::shared_ptr<void> what);

}  // namespace holdfast::detail
