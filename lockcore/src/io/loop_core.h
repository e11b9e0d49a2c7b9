// LoopCore is the reactor underneath EventLoop. It combines epoll for sockets, timers on
// CLOCK_BOOTTIME, and a queue of ready events.
//
// Coroutines are resumed only from advance(), never inside a socket's callback. One thread runs the
// loop at a time, and only that thread may call methods not marked as thread-safe.
//
// In a forked child the loop runs nothing and makes no system call on its descriptors, not even to
// close them. They are shared with the parent, or the child has reused their numbers. This is why
// the loop is not built on libuv, whose own fork handler closes two descriptors by number.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include <holdfast/time.h>

#include "lockcore/src/io/at_fork.h"
#include "lockcore/src/io/timer_heap.h"

namespace holdfast::detail {

Instant boottime_now();

// A hook that runs before the loop blocks, like Redis's beforeSleep(). Connections use it to send
// the commands of many events with a single write.
class BeforeSleepHook {
 public:
  virtual void before_sleep() = 0;

 protected:
  ~BeforeSleepHook() = default;

 private:
  friend class LoopCore;
  bool scheduled_ = false;
};

// Receives the events of one socket.
class SocketWatcher {
 public:
  // `events` is a mask of EPOLLIN, EPOLLOUT, EPOLLERR and EPOLLHUP.
  virtual void on_socket_events(std::uint32_t events) = 0;

 protected:
  ~SocketWatcher() = default;

 private:
  friend class LoopCore;
  std::uint32_t watched_ = 0;
};

class LoopCore {
 public:
  using Action = std::function<void()>;

  // Throws std::system_error if a descriptor cannot be created.
  LoopCore();
  virtual ~LoopCore();
  LoopCore(const LoopCore&) = delete;
  LoopCore& operator=(const LoopCore&) = delete;

  // Fires `event` at time `at`, or in the next iteration if that time has passed. See TimerHeap.
  void at(Instant at, Event event, std::uint64_t& handle) { timers_.push(at, event, handle); }
  void cancel(std::uint64_t& handle) noexcept { timers_.remove(handle); }
  // Appends `event` to the ready queue.
  void soon(Event event) { ready_.push_back(event); }
  void soon(Action action);
  // Like soon(), but thread-safe.
  void post(Event event);
  void post(Action action);

  // Makes descriptor() readable, to wake a thread that is polling it. Thread-safe.
  void wake() noexcept;

  // Calls `hook` once, before the loop next blocks or at flush().
  void schedule_hook(BeforeSleepHook& hook);
  void cancel_hook(BeforeSleepHook& hook) noexcept;
  void flush();

  // Handles the descriptors that are ready, without waiting. A socket's watcher must not call this.
  void poll_now() { wait(/*block=*/false); }

  // Reports `events` of `socket` to `watcher` from now on. Zero stops that, and is required before
  // the socket is closed. Returns false and sets errno if the kernel refuses.
  bool watch(int socket, std::uint32_t events, SocketWatcher& watcher) noexcept;

  // Count the outstanding replies and the connection attempts in progress.
  void add_pending_io(std::ptrdiff_t more) noexcept { pending_io_ += more; }
  bool has_pending_io() const noexcept { return pending_io_ > 0; }
  // Returns true if no event is ready and no timer is due. Ignores events from post().
  bool is_idle() const noexcept;

  // Runs until `finished` returns true (checked between events) or any thread calls stop(). Flushes
  // pending writes before returning.
  void run(const std::function<bool()>& finished);
  void stop();
  // Runs the events that are due, without blocking. Does not consume a pending stop().
  void run_due();

  // Returns a descriptor that is readable when run_due() has work. It is -1 in a forked child.
  int descriptor() const noexcept { return forked_ ? -1 : epoll_fd_; }
  // Between runs, these report when the next timer is due and whether events are already queued.
  Instant earliest_timer() const noexcept { return timers_.earliest(); }
  bool has_queued_events();
  bool forked() const noexcept { return forked_; }

 protected:
  // Handles the descriptors that are ready. With `block`, first waits until there is one.
  virtual void poll(bool block);
  // Drops the queued events.
  void discard_events() noexcept;

 private:
  bool advance(const std::function<bool()>* finished);
  bool step(Instant until);
  void take_posted();
  void wait(bool block);
  void arm_timer_descriptor();
  void close_descriptors() noexcept;

  int epoll_fd_ = -1;
  int timer_fd_ = -1;
  int wake_fd_ = -1;
  std::span<epoll_event> polled_;  // The events that poll() is handling.

  TimerHeap timers_;
  // When timer_fd_ fires. This may be earlier than the first timer.
  Instant alarm_at_ = Instant::max();
  Instant fired_at_{};  // When timer_fd_ last fired.
  std::deque<Event> ready_;
  std::vector<BeforeSleepHook*> scheduled_;
  std::ptrdiff_t pending_io_ = 0;
  std::mutex mutex_;           // Guards the next four fields.
  std::vector<Event> posted_;  // Events from other threads.
  bool waiting_ = false;       // The loop is blocked in the kernel, so post() must wake it.
  bool woken_ = false;
  std::atomic<bool> stop_posted_ = false;
  bool forked_ = false;
  std::optional<AtFork> at_fork_;  // Registered while the descriptors are open.
};

}  // namespace holdfast::detail
