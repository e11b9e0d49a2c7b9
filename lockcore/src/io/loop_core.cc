#include "lockcore/src/io/loop_core.h"

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>
#include <utility>

namespace holdfast::detail {
namespace {

void check(int uv_result, const char* what) {
  if (uv_result < 0) throw std::system_error(-uv_result, std::generic_category(), what);
}

Event boxed(LoopCore::Action action) {
  const auto fire = [](void* object, bool run) {
    const std::unique_ptr<LoopCore::Action> box(static_cast<LoopCore::Action*>(object));
    if (run) (*box)();
  };
  return {fire, new LoopCore::Action(std::move(action))};
}

}  // namespace

Instant boottime_now() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return Instant(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec));
}

LoopCore::LoopCore() {
  check(uv_loop_init(&loop_), "uv_loop_init");
  // libuv timers have millisecond resolution and use CLOCK_MONOTONIC, which stops during suspend.
  // Leases need CLOCK_BOOTTIME.
  timer_fd_ = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
  if (timer_fd_ < 0) {
    const int error = errno;
    uv_loop_close(&loop_);
    throw std::system_error(error, std::generic_category(), "timerfd_create");
  }
  alarm_.data = this;
  check(uv_poll_init(&loop_, &alarm_, timer_fd_), "uv_poll_init");
  check(uv_async_init(&loop_, &wake_, [](uv_async_t*) {}), "uv_async_init");
  uv_poll_start(&alarm_, UV_READABLE, [](uv_poll_t* alarm, int, int) {
    std::uint64_t expirations = 0;
    auto* core = static_cast<LoopCore*>(alarm->data);
    core->alarm_at_ = Instant::max();
    core->fired_at_ = boottime_now();
    // The read only resets the descriptor. advance() fires the timers.
    if (read(core->timer_fd_, &expirations, sizeof expirations) < 0) return;
  });
  at_fork_.emplace(mutex_, [this] { detach_from_parent(); });
}

LoopCore::~LoopCore() {
  at_fork_.reset();
  take_posted();
  while (!ready_.empty()) {
    const Event event = ready_.front();
    ready_.pop_front();
    event.fire(event.object, false);
  }
  lifetime_.reset();
  uv_close(reinterpret_cast<uv_handle_t*>(&alarm_), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&wake_), nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);  // Lets the handles finish closing.
  uv_loop_close(&loop_);
  close(timer_fd_);
}

void LoopCore::soon(Action action) { soon(boxed(std::move(action))); }

void LoopCore::post(Event event) {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(event);
    wake = waiting_ && !std::exchange(woken_, true);
  }
  if (wake) uv_async_send(&wake_);
}

void LoopCore::post(Action action) { post(boxed(std::move(action))); }

void LoopCore::stop() {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    stop_posted_ = true;
    wake = waiting_ && !std::exchange(woken_, true);
  }
  if (wake) uv_async_send(&wake_);
}

void LoopCore::schedule_hook(BeforeSleepHook& hook) {
  if (!std::exchange(hook.scheduled_, true)) scheduled_.push_back(&hook);
}

void LoopCore::cancel_hook(BeforeSleepHook& hook) noexcept {
  if (std::exchange(hook.scheduled_, false)) std::erase(scheduled_, &hook);
}

void LoopCore::flush() {
  // A hook may add or remove hooks, for example when a write fails.
  while (!scheduled_.empty() && !forked_) {
    BeforeSleepHook* const hook = scheduled_.back();
    scheduled_.pop_back();
    hook->scheduled_ = false;
    hook->before_sleep();
  }
}

void LoopCore::run(const std::function<bool()>& finished) {
  while (!advance(&finished)) wait(is_idle() ? UV_RUN_ONCE : UV_RUN_NOWAIT);
  sync_poll_set();
  stop_posted_ = false;
}

// Registers all sockets and timers with the kernel, so that descriptor() reflects them.
void LoopCore::sync_poll_set() {
  // libuv updates epoll only when it polls.
  while (unregistered_) {
    wait(UV_RUN_NOWAIT);
    flush();
  }
  arm_timer_descriptor();
}

void LoopCore::run_due() {
  wait(UV_RUN_NOWAIT);
  advance(nullptr);
  sync_poll_set();
}

bool LoopCore::is_idle() const noexcept {
  return ready_.empty() && timers_.earliest() > boottime_now();
}

bool LoopCore::has_queued_events() {
  const std::lock_guard lock(mutex_);
  return !ready_.empty() || !posted_.empty();
}

void LoopCore::take_posted() {
  const std::lock_guard lock(mutex_);
  ready_.insert(ready_.end(), posted_.begin(), posted_.end());
  posted_.clear();
}

// Runs one iteration. Returns true if the run is finished or stopped. Replies are handled before
// timers, so a reply that has arrived counts even if its deadline has passed since.
bool LoopCore::advance(const std::function<bool()>* finished) {
  take_posted();
  Instant until = boottime_now();
  std::size_t budget = ready_.size() + timers_.size() + 64;  // Avoids starving the sockets.
  bool ended = false;
  while (!ended && budget-- > 0) {
    ended = forked_ || (finished != nullptr && (stop_posted_ || (*finished)()));
    if (ended || step(until)) continue;
    // Also run timers that became due during this iteration.
    until = boottime_now();
    if (timers_.earliest() > until) break;
  }
  flush();
  return ended;
}

bool LoopCore::step(Instant until) {
  Event event;
  if (!ready_.empty()) {
    event = ready_.front();
    ready_.pop_front();
  } else if (timers_.earliest() <= until) {
    event = timers_.pop();
  } else {
    return false;
  }
  event.fire(event.object, true);
  return true;
}

void LoopCore::wait(uv_run_mode mode) {
  if (mode == UV_RUN_ONCE) arm_timer_descriptor();
  {
    const std::lock_guard lock(mutex_);
    if (!posted_.empty() || stop_posted_) mode = UV_RUN_NOWAIT;
    waiting_ = true;
    woken_ = false;
  }
  unregistered_ = false;
  if (!forked_) uv_run(&loop_, mode);
  const std::lock_guard lock(mutex_);
  waiting_ = false;
}

// Arms the timerfd. Most deadlines are cancelled, so to save system calls it is only ever moved
// earlier, and re-armed if it fires too soon. It fires at most once per millisecond, which batches
// the many timeouts that a hung server causes.
void LoopCore::arm_timer_descriptor() {
  constexpr Duration kMinInterval = std::chrono::milliseconds(1);
  const Instant earliest = std::max(timers_.earliest(), fired_at_ + kMinInterval);
  if (earliest >= alarm_at_) return;
  alarm_at_ = earliest;
  itimerspec spec{};
  const auto nanoseconds = std::max<std::int64_t>(earliest.time_since_epoch().count(), 1);
  spec.it_value.tv_sec = static_cast<time_t>(nanoseconds / 1'000'000'000);
  spec.it_value.tv_nsec = static_cast<long>(nanoseconds % 1'000'000'000);
  timerfd_settime(timer_fd_, TFD_TIMER_ABSTIME, &spec, nullptr);
}

// Gives a forked child its own epoll and timer descriptors under the old numbers, so that it cannot
// disturb the parent's. uv_loop_fork() is unsafe here, as another thread may have been in libuv.
void LoopCore::detach_from_parent() noexcept {
  forked_ = true;
  const auto replace = [](int shared, auto make) {
    close(shared);  // Close first, in case the process is at its descriptor limit.
    const int own = make();
    if (own < 0 || own == shared) return;
    dup3(own, shared, O_CLOEXEC);
    close(own);
  };
  replace(uv_backend_fd(&loop_), [] { return epoll_create1(EPOLL_CLOEXEC); });
  replace(timer_fd_, [] { return timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC); });
}

}  // namespace holdfast::detail
