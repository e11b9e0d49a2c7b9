#include "sim/redis/scripting/slow_script.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim::redis {

SlowScript::SlowScript(ServerProcess& process, const Configuration& config, Dataset& data,
                       Sessions& sessions, Replies& replies, ObservedKeys& observed)
    : process_(process),
      config_(config),
      data_(data),
      sessions_(sessions),
      replies_(replies),
      observed_(observed) {}

bool SlowScript::start(ScriptStack::Work work, Action on_step) {
  on_step_ = on_step;
  start_time_ = process_.kernel().now();
  replies_.withhold();
  return stack_.start(work, on_step.self);
}

bool SlowScript::advance_time(std::uint64_t steps, std::uint64_t new_steps) {
  if (!is_executing()) return false;
  const Duration time = std::chrono::milliseconds(new_steps);
  suspend_for(steps <= kEndlessSteps ? time : std::max(time, elapsed() / 8));
  return true;
}

void SlowScript::sleep(Duration time) {
  sleeping_ = true;
  suspend_for(time);
  sleeping_ = false;
  if (abandoned_) throw ScriptAbandoned{};
}

// Runs on the script's stack.
void SlowScript::suspend_for(Duration time) {
  // Set the current command aside, because the server handles other commands while it is BUSY.
  const Dataset::SuspendedCommand suspended = data_.suspend_command();
  const CurrentCommand current = sessions_.set_current({});
  std::vector<Reply>* const push_sink = replies_.redirect_pushes_to(nullptr);
  Propagation::PendingEffects changes = data_.propagation().suspend();
  ObservedKeys observed = std::exchange(observed_, {});

  if (!process_.suspended()) {
    process_.enter(ServerProcess::kSuspended);
    data_.stop_expiry_cycles();
  }
  due_ = process_.kernel().now() + time;
  await_step();
  stack_.suspend();

  observed_ = std::move(observed);
  sessions_.set_current(current);
  replies_.redirect_pushes_to(push_sink);
  data_.resume_command(suspended);
  data_.propagation().resume(std::move(changes));
}

// Arms the timer for the end of the step or the busy threshold, whichever comes first.
void SlowScript::await_step() {
  process_.kernel().cancel(timer_);
  timer_ = process_.kernel().at(std::min(due_, busy_from().value_or(due_)), on_step_);
}

// Returns when the server becomes BUSY, or nullopt if it already is or never will be.
std::optional<SimTime> SlowScript::busy_from() const {
  constexpr std::int64_t kMaxThresholdMs = 7'000'000'000'000;  // Avoids overflowing SimTime.
  const std::int64_t threshold = config_.number(Setting::busy_reply_threshold);
  if (busy_ || sleeping_ || threshold == 0) return std::nullopt;
  return start_time_ + std::chrono::milliseconds(std::min(threshold, kMaxThresholdMs));
}

bool SlowScript::turn_busy() {
  const auto threshold = busy_from();
  if (!threshold || process_.kernel().now() < *threshold) return false;
  busy_ = true;
  replies_.stop_withholding();
  return true;
}

bool SlowScript::resume() {
  if (process_.kernel().now() < due_) {
    await_step();
    return false;
  }

  process_.kernel().cancel(timer_);
  const bool finished = stack_.resume();
  if (finished) finish();
  return finished;
}

void SlowScript::end_step() {
  due_ = process_.kernel().now();
  await_step();
}

void SlowScript::abandon() {
  process_.kernel().cancel(timer_);
  abandoned_ = true;
  stack_.resume();
  finish();
}

void SlowScript::finish() {
  process_.leave(ServerProcess::kSuspended);
  busy_ = abandoned_ = false;
}

}  // namespace holdfast::sim::redis
