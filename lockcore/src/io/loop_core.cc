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
  // A timer of libuv counts CLOCK_MONOTONIC in milliseconds; leases need the clock that goes on in
  // suspend, and a finer one.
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
    core->rang_at_ = boottime_now();
    // What is due is found by advance(); reading only quiets the descriptor.
    if (read(core->timer_fd_, &expirations, sizeof expirations) < 0) return;
  });
  at_fork_.emplace(mutex_, [this] { leave_to_parent(); });
}

LoopCore::~LoopCore() {
  at_fork_.reset();
  take_posted();
  while (!ready_.empty()) {
    const Event event = ready_.front();
    ready_.pop_front();
    event.fire(event.object, false);
  }
  life_.reset();
  uv_close(reinterpret_cast<uv_handle_t*>(&alarm_), nullptr);
  uv_close(reinterpret_cast<uv_handle_t*>(&wake_), nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);  // lets the handles finish closing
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

void LoopCore::ask(BeforeWaiting& who) {
  if (!std::exchange(who.asked_, true)) asked_.push_back(&who);
}

void LoopCore::forget(BeforeWaiting& who) noexcept {
  if (std::exchange(who.asked_, false)) std::erase(asked_, &who);
}

void LoopCore::flush() {
  // One may lose its connection here, and be asked again.
  while (!asked_.empty() && !forked_) {
    BeforeWaiting* const who = asked_.back();
    asked_.pop_back();
    who->asked_ = false;
    who->before_waiting();
  }
}

void LoopCore::run(const std::function<bool()>& finished) {
  while (!advance(&finished)) wait(quiet() ? UV_RUN_ONCE : UV_RUN_NOWAIT);
  settle();
  stop_posted_ = false;
}

// Whoever watches descriptor() next sees all sockets and timers there.
void LoopCore::settle() {
  // The kernel is told of a socket only when the loop waits.
  while (unregistered_) {
    wait(UV_RUN_NOWAIT);
    flush();
  }
  arm_timer_descriptor();
}

void LoopCore::run_due() {
  wait(UV_RUN_NOWAIT);
  advance(nullptr);
  settle();
}

bool LoopCore::quiet() const noexcept {
  return ready_.empty() && timers_.earliest() > boottime_now();
}

bool LoopCore::overdue() {
  const std::lock_guard lock(mutex_);
  return !ready_.empty() || !posted_.empty();
}

void LoopCore::take_posted() {
  const std::lock_guard lock(mutex_);
  ready_.insert(ready_.end(), posted_.begin(), posted_.end());
  posted_.clear();
}

// One turn: everything that is due at its beginning, replies that the last poll brought before
// timers, so that an answer which is there counts although its deadline has passed in the meantime.
// True: finished or stopped.
bool LoopCore::advance(const std::function<bool()>* finished) {
  take_posted();
  Instant until = boottime_now();
  std::size_t budget = ready_.size() + timers_.size() + 64;  // sockets get their turn, too
  bool ended = false;
  while (!ended && budget-- > 0) {
    ended =
        forked_ || (finished != nullptr && (stop_posted_ || (*finished)()));  // stop() ends run()
    if (ended || step(until)) continue;
    // What was armed for "now" in this turn belongs to it.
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

// Setting it costs a system call, and deadlines are mostly cancelled: it is moved forward only, and
// one that rings too early is set anew. It does not ring for each of many deadlines that pass one
// after the other, as those of all calls to a server that hangs do: each turn looks at them anyway.
void LoopCore::arm_timer_descriptor() {
  constexpr Duration kBetween = std::chrono::milliseconds(1);
  const Instant earliest = std::max(timers_.earliest(), rang_at_ + kBetween);
  if (earliest >= alarm_at_) return;
  alarm_at_ = earliest;
  itimerspec spec{};
  const auto nanoseconds = std::max<std::int64_t>(earliest.time_since_epoch().count(), 1);
  spec.it_value.tv_sec = static_cast<time_t>(nanoseconds / 1'000'000'000);
  spec.it_value.tv_nsec = static_cast<long>(nanoseconds % 1'000'000'000);
  timerfd_settime(timer_fd_, TFD_TIMER_ABSTIME, &spec, nullptr);
}

// Parent and child would watch sockets by one and the same epoll, and be woken by the same timer:
// the child gets its own, under the old numbers. libuv is not told (uv_loop_fork), because another
// thread may have been using it.
void LoopCore::leave_to_parent() noexcept {
  forked_ = true;
  const auto replace = [](int shared, auto make) {
    close(shared);  // first: there may be no descriptor left
    const int own = make();
    if (own < 0 || own == shared) return;
    dup3(own, shared, O_CLOEXEC);
    close(own);
  };
  replace(uv_backend_fd(&loop_), [] { return epoll_create1(EPOLL_CLOEXEC); });
  replace(timer_fd_, [] { return timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC); });
}

}  // namespace holdfast::detail
