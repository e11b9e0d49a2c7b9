#include "lockcore/src/io/driver.h"

#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <system_error>
#include <utility>
#include <vector>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {
namespace {

using namespace std::chrono_literals;

// How long the loop thread sleeps while callers lead one after the other.
constexpr Duration kLull = 10ms;
// How late a timer may fire, and an answer be read that no caller waits for, between two calls.
constexpr Duration kLeftover = 1ms;

}  // namespace

// One run(); shared by the sleeping caller and the task. Its caller sleeps on a futex at once:
// std::atomic::wait() yields the processor several times before, which many threads on few cores
// pay for with one another's time.
struct Driver::Call {
  enum State : int { open, slept_on, done, destroyed };
  Driver* driver = nullptr;
  std::function<Task<void>()> begin;
  std::atomic<int> state = open;
  bool to_be_woken = false;  // for whoever ended it

  bool is_open() const noexcept { return state.load(std::memory_order_relaxed) <= slept_on; }

  // By the caller. True: the task came to its end.
  bool sleep_until_over() noexcept {
    int seen = open;
    if (state.compare_exchange_strong(seen, slept_on, std::memory_order_acq_rel)) seen = slept_on;
    while (seen == slept_on) {
      syscall(SYS_futex, &state, FUTEX_WAIT_PRIVATE, slept_on, nullptr, nullptr, 0);
      seen = state.load(std::memory_order_acquire);
    }
    return seen == done;
  }

  void end(State how) noexcept {
    to_be_woken = state.exchange(how, std::memory_order_acq_rel) == slept_on;
  }
  void wake() noexcept {
    if (!to_be_woken) return;
    syscall(SYS_futex, &state, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
  }
};

// Lives in the task's frame from the time that this is made: destroying the frame tells the caller,
// also when the task has not taken its first step.
struct Driver::Finished {
  std::shared_ptr<Call> call;  // null: moved away
  bool done = false;
  explicit Finished(std::shared_ptr<Call> of) : call(std::move(of)) { ++call->driver->unfinished_; }
  Finished(Finished&& other) noexcept = default;
  ~Finished() {
    if (!call) return;
    call->end(done ? Call::done : Call::destroyed);
    Driver& driver = *call->driver;
    --driver.unfinished_;
    driver.ended_.push_back(std::move(call));
    driver.loop_->core().ask(driver);
  }
  Finished& operator=(Finished&&) = delete;
};

Task<void> Driver::follow(Finished finished, Task<void> task) {
  co_await task;
  finished.done = true;
}

void Driver::start(void* box, bool run) {
  const std::unique_ptr<std::shared_ptr<Call>> call(static_cast<std::shared_ptr<Call>*>(box));
  if (!run) {
    (*call)->end(Call::destroyed);
    (*call)->wake();
    return;
  }
  Driver& driver = *(*call)->driver;
  Finished finished(*call);
  driver.loop_->spawn(follow(std::move(finished), (*call)->begin()), Lane::caller);
}

Driver::Driver() : loop_(std::make_unique<EventLoop>()) {
  nothing_owed_ = [this] {
    return (unfinished_ == 0 || !loop_->core().expects()) && loop_->core().quiet();
  };
  wake_fd_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (wake_fd_ < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
  try {
    thread_.emplace("holdfast-loop", [this] { serve(); });
  } catch (...) {
    ::close(wake_fd_);
    throw;
  }
}

Driver::~Driver() { ::close(wake_fd_); }

void keep_for_ever(std::shared_ptr<void> what) {
  static auto* const kept = new std::vector<std::shared_ptr<void>>;
  kept->push_back(std::move(what));
}

namespace {

// What a call refers to is on its thread's stack, and others may wait for what it does: a thread
// that is cancelled (pthread_cancel) ends after it.
class Uncancelled {
 public:
  Uncancelled() { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~Uncancelled() { pthread_setcancelstate(before_, nullptr); }
  Uncancelled(const Uncancelled&) = delete;
  Uncancelled& operator=(const Uncancelled&) = delete;

 private:
  int before_ = PTHREAD_CANCEL_ENABLE;
};

}  // namespace

bool Driver::run(std::function<Task<void>()> begin) {
  const Uncancelled meanwhile;
  const auto call = std::make_shared<Call>();
  call->driver = this;
  call->begin = std::move(begin);
  const Event event{start, new std::shared_ptr<Call>(call)};
  bool leads = false;
  {
    const std::lock_guard lock(mutex_);
    if (closed_ || forked_) {
      start(event.object, false);
      return false;
    }
    leads = !std::exchange(led_, true);
    if (leads) {
      ++leads_;
    } else {
      loop_->core().post(event);
    }
  }
  if (leads) {
    loop_->core().soon(event);
    lead_for(*call);
    leave();
  }
  return call->sleep_until_over();
}

// Their threads are woken once the turn's commands are written: the servers work meanwhile.
void Driver::before_waiting() {
  for (const auto& call : ended_) call->wake();
  ended_.clear();
}

// Until the call is over or waits for nothing but a timer. What it leaves to be done at once is
// done first, or the loop's thread had to be woken for it; within reason, for others have events,
// too.
void Driver::lead_for(const Call& call) {
  constexpr int kPatience = 16;
  LoopCore& core = loop_->core();
  int patience = kPatience;
  core.run([&] {
    if (!call.is_open()) return core.quiet() || patience-- == 0;
    return !core.expects() && core.quiet();
  });
}

// When the loop must be run again; the beginning of time: at once. For the leader.
Instant Driver::attention() {
  LoopCore& core = loop_->core();
  if (core.overdue() || !nothing_owed_()) return Instant::min();
  const Instant soon = boottime_now() + kLeftover;
  return core.expects() ? soon : std::max(soon, core.earliest_timer());
}

void Driver::leave() {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    led_ = false;
    if (closed_) left_.notify_all();
    // A thread that watches sees timers and answers by itself, but not what others handed over.
    const Instant due = attention();
    soon_ = due < boottime_now() + kLull;
    const bool needed = watching_ ? loop_->core().overdue() : due < wakes_at_;
    wake = needed && !std::exchange(woken_, true);
  }
  if (wake) ring();
}

void Driver::ring() noexcept {
  const std::uint64_t one = 1;
  // It cannot be full: it is read before it is rung again.
  while (write(wake_fd_, &one, sizeof one) < 0 && errno == EINTR) {
  }
}

// The loop's thread. As long as callers lead one after the other it only looks in: they do what is
// due as well, and one that finds the loop taken loses more time than a timer that is late.
void Driver::serve() {
  LoopCore& core = loop_->core();
  std::unique_lock lock(mutex_);
  std::uint64_t leads_seen = 0;
  while (!closed_) {
    const Instant now = boottime_now();
    const bool alone = std::exchange(leads_seen, leads_) == leads_;
    if (led_) {
      rest(lock, now + (soon_ ? kLeftover : kLull), false);
      continue;
    }
    if (const Instant due = attention(); due > now && !alone) {
      rest(lock, std::min(due, now + kLull), false);
      continue;
    }
    led_ = true;
    lock.unlock();
    core.run_due();
    if (!nothing_owed_()) core.run(nothing_owed_);
    lock.lock();
    led_ = false;
    if (closed_) {
      left_.notify_all();
    } else if (attention() > boottime_now()) {
      rest(lock, Instant::max(), true);
    }
  }
}

// Sleeps until it is rung for, until `until`, or with `watch` until the loop has something to do.
void Driver::rest(std::unique_lock<std::mutex>& lock, Instant until, bool watch) {
  watching_ = watch;
  wakes_at_ = until;
  lock.unlock();
  pollfd either[] = {{wake_fd_, POLLIN, 0}, {loop_->core().descriptor(), POLLIN, 0}};
  if (watch) {
    poll(either, 2, -1);
  } else {
    const auto pause = std::max(until - boottime_now(), Duration::zero()).count();
    const timespec timeout{static_cast<time_t>(pause / 1'000'000'000),
                           static_cast<long>(pause % 1'000'000'000)};
    ppoll(either, 1, &timeout, nullptr);
  }
  std::uint64_t rings = 0;
  // The mutex is free, and nothing is waited for.
  const bool rung = read(wake_fd_, &rings, sizeof rings) > 0;  // NOLINT(clang-analyzer-unix.*)
  lock.lock();
  watching_ = false;
  wakes_at_ = Instant::min();
  if (rung) woken_ = false;  // else it stays: it may ring any moment
}

void Driver::close() {
  std::unique_lock lock(mutex_);
  if (!forked_) loop_->core().stop();
  closed_ = true;
  if (forked_) return;
  woken_ = true;
  ring();
  left_.wait(lock, [this] { return !led_; });
  led_ = true;  // for good
  lock.unlock();
  thread_->join();
}

void Driver::end() noexcept {
  if (forked_ && led_) {
    // A thread that the child has not got was in the middle of something: what it left is not fit
    // to be taken apart.
    keep_for_ever(std::shared_ptr<EventLoop>(std::move(loop_)));
    return;
  }
  loop_->destroy_tasks();
  before_waiting();
  loop_.reset();
}

}  // namespace holdfast::detail
