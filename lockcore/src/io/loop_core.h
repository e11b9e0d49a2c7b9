// LoopCore: the loop below EventLoop and its connections: a libuv loop for descriptors, timers on
// CLOCK_BOOTTIME, and a queue of events that are due now. Internal to this folder.
//
// Everything that may resume a coroutine runs from one place (advance), never from inside a libuv
// or hiredis callback: a completion is an event of its own. One thread at a time runs the loop;
// which one may change between two runs. What is not said to be for any thread is for that one. In
// a forked child it runs nothing any more, and can be destroyed: the sockets are the parent's.
#pragma once

#include <uv.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include <holdfast/time.h>

#include "lockcore/src/io/at_fork.h"
#include "lockcore/src/io/timer_heap.h"

namespace holdfast::detail {

Instant boottime_now();

// Who has something to do before the loop waits: commands to write, a socket to watch otherwise.
// One write for all commands of a turn is a fraction of the work of one for each.
class BeforeWaiting {
 public:
  virtual void before_waiting() = 0;

 protected:
  ~BeforeWaiting() = default;

 private:
  friend class LoopCore;
  bool asked_ = false;
};

class LoopCore {
 public:
  using Action = std::function<void()>;

  LoopCore();
  ~LoopCore();
  LoopCore(const LoopCore&) = delete;
  LoopCore& operator=(const LoopCore&) = delete;

  uv_loop_t* uv() noexcept { return &loop_; }
  // Expires when no event is fired any more.
  std::weak_ptr<const void> life() const noexcept { return life_; }

  // Fires `event` at `at`, or at the next turn of the loop when that has passed (see TimerHeap).
  void at(Instant at, Event event, std::uint64_t& place) { timers_.push(at, event, place); }
  void cancel(std::uint64_t& place) noexcept { timers_.remove(place); }
  // Fires `event` as the next one but those queued before.
  void soon(Event event) { ready_.push_back(event); }
  void soon(Action action);
  // As soon(), from any thread.
  void post(Event event);
  void post(Action action);

  // Makes descriptor() readable, for whoever watches it while nobody runs the loop. Any thread.
  void wake() { uv_async_send(&wake_); }

  // Has `who` called once before the loop waits next, or at flush().
  void ask(BeforeWaiting& who);
  void forget(BeforeWaiting& who) noexcept;
  void flush();

  // libuv has been told to watch a socket otherwise, and tells the kernel when it waits next.
  void watched_otherwise() noexcept { unregistered_ = true; }

  // Answers that are owed by servers, and connections that are being made.
  void expect(std::ptrdiff_t more) noexcept { expected_ += more; }
  bool expects() const noexcept { return expected_ > 0; }
  // Nothing is due by now, but for what others have posted.
  bool quiet() const noexcept;

  // Runs until `finished` says so (asked between events) or stop() is called (any thread). What is
  // written and watched by then is up to date.
  void run(const std::function<bool()>& finished);
  void stop();
  // As run(), but does what is due by now and returns. A stop() stays for the next run().
  void run_due();

  // -- for a thread that watches the loop while nobody runs it
  // Readable when run_due() would find something. Valid for the loop's life.
  int descriptor() const noexcept { return uv_backend_fd(&loop_); }
  // Between two runs: when it must be run for its timers, and whether it must at once.
  Instant earliest_timer() const noexcept { return timers_.earliest(); }
  bool overdue();
  bool forked() const noexcept { return forked_; }

 private:
  bool advance(const std::function<bool()>* finished);
  bool step(Instant until);
  void take_posted();
  void wait(uv_run_mode mode);
  void settle();
  void arm_timer_descriptor();
  void leave_to_parent() noexcept;

  std::shared_ptr<const void> life_ = std::make_shared<char>();
  uv_loop_t loop_{};
  uv_poll_t alarm_{};
  uv_async_t wake_{};
  int timer_fd_ = -1;

  TimerHeap timers_;
  Instant alarm_at_ =
      Instant::max();  // what timer_fd_ is set to; it may be too early, not too late
  Instant rang_at_{};  // when it was heard last
  std::deque<Event> ready_;
  std::vector<BeforeWaiting*> asked_;
  std::ptrdiff_t expected_ = 0;
  bool unregistered_ = false;
  std::mutex mutex_;           // of the four below
  std::vector<Event> posted_;  // from other threads
  bool waiting_ = false;       // in the kernel: posting must wake it
  bool woken_ = false;
  std::atomic<bool> stop_posted_ = false;
  bool forked_ = false;
  std::optional<AtFork> at_fork_;  // while there are descriptors
};

}  // namespace holdfast::detail
