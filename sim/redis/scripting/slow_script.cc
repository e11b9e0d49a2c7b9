// Suspends and resumes commands that take simulated time: slow scripts, and EXEC with DEBUG SLEEP.
#include <algorithm>
#include <utility>

#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

// Returns true if the command may be suspended and therefore needs its own stack.
bool Instance::may_run_long(SessionId id, const CommandSpec& spec, const Command& command) {
  if ((spec.flags & kScript) != 0) return scripts_.may_run_long(command);
  const Session& session = sessions_[id];
  if (!session.is(kInMulti) || !session.extras) return false;
  const auto& queue = session.extras->queue;
  return std::any_of(queue.begin(), queue.end(), [this](const QueuedCommand& queued) {
    if (queued.spec->name == "debug") return equals_lowercase(queued.command[1], "sleep");
    return (queued.spec->flags & kScript) != 0 && scripts_.may_run_long(queued.command);
  });
}

void Instance::run_suspendable(SessionId id, const CommandSpec& spec, const Command& command) {
  slow_.session = id;
  slow_.spec = &spec;
  slow_.command = command;
  slow_.reply = Reply();
  slow_.start_time = kernel_.now();
  if (slow_.stack.start(&Instance::suspendable_main, this)) {
    complete_command(id, slow_.deferred, std::move(slow_.reply));
  } else {
    sessions_[id].blocked = true;
  }
}

void Instance::suspendable_main(void* self) {
  auto& instance = *static_cast<Instance*>(self);
  SlowScript& slow = instance.slow_;
  instance.withholding_replies_ = true;
  try {
    slow.deferred = !instance.execute(slow.session, *slow.spec, slow.command, slow.reply);
  } catch (const ScriptAbandoned&) {
    slow.deferred = true;  // The server has stopped, so no reply is sent.
  }
}

bool Instance::advance_script_time(std::uint64_t steps, std::uint64_t new_steps) {
  if (!slow_.stack.is_running()) return false;
  const Duration elapsed = kernel_.now() - slow_.start_time;
  const Duration time = std::chrono::milliseconds(new_steps);
  suspend_for(steps <= kEndlessSteps ? time : std::max(time, elapsed / 8));
  return true;
}

// Suspends a transaction or script for `time`. A plain DEBUG SLEEP takes effect after the command.
void Instance::sleep(Duration time) {
  if (!slow_.stack.is_running()) {
    pending_sleep_ += time;
    return;
  }
  slow_.sleeping = true;
  suspend_for(time);
  slow_.sleeping = false;
  if (slow_.abandoned) throw ScriptAbandoned{};
}

// Runs on the script's stack. Saves the state of the current command, because the server handles
// other commands while it is BUSY.
void Instance::suspend_for(Duration time) {
  const Dataset::SuspendedCommand suspended = data_.suspend_command();
  const SessionId session = std::exchange(running_session_, 0);
  const Command* const command = std::exchange(running_command_, nullptr);
  std::vector<Reply>* const push_sink = std::exchange(push_sink_, nullptr);
  Propagation::PendingEffects changes = propagation_.suspend();
  std::vector<ObservedKey> observed = std::move(observed_keys_);
  const std::size_t observed_count = std::exchange(observed_key_count_, 0);
  if (!std::exchange(slow_.suspended, true)) data_.stop_expiry_cycles();
  slow_.due = kernel_.now() + time;
  await_step();
  slow_.stack.suspend();
  observed_keys_ = std::move(observed);
  observed_key_count_ = observed_count;
  running_session_ = session;
  running_command_ = command;
  push_sink_ = push_sink;
  data_.resume_command(suspended);
  propagation_.resume(std::move(changes));
}

// Arms the timer for the end of the step or the busy threshold, whichever comes first.
void Instance::await_step() {
  SimTime next = slow_.due;
  if (const auto threshold = busy_from()) next = std::min(next, *threshold);
  kernel_.cancel(slow_.timer);
  slow_.timer = kernel_.at(next, {&Instance::on_script_step, this, generation_, kScriptStepEnds});
}

// Returns when the server becomes BUSY, or nullopt if it already is or never will be.
std::optional<SimTime> Instance::busy_from() const {
  constexpr std::int64_t kMaxThresholdMs = 7'000'000'000'000;  // Avoids overflowing SimTime.
  const std::int64_t threshold = config_.number(Setting::busy_reply_threshold);
  if (slow_.busy || slow_.sleeping || threshold == 0) return std::nullopt;
  return slow_.start_time + std::chrono::milliseconds(std::min(threshold, kMaxThresholdMs));
}

void Instance::on_script_step(void* self, std::uint64_t generation) {
  auto& instance = *static_cast<Instance*>(self);
  if (generation == instance.generation_ && instance.slow_.suspended) instance.step_script();
}

void Instance::step_script() {
  slow_.overdue = paused_;
  if (paused_) return;
  if (const auto threshold = busy_from(); threshold && kernel_.now() >= *threshold) {
    slow_.busy = true;
    flush_withheld_replies();
    update_slow_path();
    drain();
  }
  if (!slow_.suspended) return;  // A queued SHUTDOWN has stopped the server.
  if (kernel_.now() < slow_.due) return await_step();
  kernel_.cancel(slow_.timer);
  if (slow_.stack.resume()) end_slow_script();
}

bool Instance::kill_script() {
  if (scripts_.has_written()) return false;
  scripts_.abort_script(ScriptEngine::AbortReason::killed);
  slow_.due = kernel_.now();
  await_step();
  return true;
}

void Instance::end_slow_script() {
  const SessionId id = slow_.session;
  slow_.suspended = false;
  slow_.busy = false;
  update_slow_path();
  resume_active_expiry();
  Session& session = sessions_[id];
  session.blocked = false;
  if (session.open) {
    unblocked_.push_back(id);
  } else {
    end_session(id);
  }
  complete_command(id, slow_.deferred, std::move(slow_.reply));
  drain();
}

// Unwinds a suspended script without a reply, when the server crashes or is reset.
void Instance::abandon_script() {
  if (!slow_.suspended) return;
  kernel_.cancel(slow_.timer);
  scripts_.abort_script(ScriptEngine::AbortReason::abandoned);
  slow_.abandoned = true;
  slow_.stack.resume();
  slow_.abandoned = false;
  slow_.suspended = false;
  slow_.busy = false;
}

}  // namespace holdfast::sim::redis
