// How a command that runs a script, or an EXEC that sleeps, goes on for longer than an instant.
#include <algorithm>
#include <utility>

#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

// A script without a loop ends by itself, and needs no stack of its own.
bool Instance::may_last(SessionId id, const CommandSpec& spec, const Command& command) {
  if ((spec.flags & kScript) != 0) return scripts_.may_last(command);
  const Session& session = sessions_[id];
  if (!session.is(kInMulti) || !session.extras) return false;
  const auto& queue = session.extras->queue;
  return std::any_of(queue.begin(), queue.end(), [this](const QueuedCommand& queued) {
    if (queued.spec->name == "debug") return same_word(queued.command[1], "sleep");
    return (queued.spec->flags & kScript) != 0 && scripts_.may_last(queued.command);
  });
}

void Instance::run_suspendable(SessionId id, const CommandSpec& spec, const Command& command) {
  slow_.session = id;
  slow_.spec = &spec;
  slow_.command = command;
  slow_.answer = Reply();
  slow_.begun = kernel_.now();
  if (slow_.stack.start(&Instance::suspendable_main, this)) {
    complete_command(id, slow_.deferred, std::move(slow_.answer));
  } else {
    sessions_[id].blocked = true;
  }
}

void Instance::suspendable_main(void* self) {
  auto& instance = *static_cast<Instance*>(self);
  SlowScript& slow = instance.slow_;
  instance.withholding_replies_ = true;
  try {
    slow.deferred = !instance.execute(slow.session, *slow.spec, slow.command, slow.answer);
  } catch (const ScriptAbandoned&) {
    slow.deferred = true;  // nobody asks any more
  }
}

void Instance::advance_script_time(std::uint64_t steps, std::uint64_t so_many) {
  if (!slow_.stack.at_work()) return;
  const Duration so_far = kernel_.now() - slow_.begun;
  const Duration time = std::chrono::milliseconds(so_many);
  suspend_for(steps <= kEndlessSteps ? time : std::max(time, so_far / 8));
}

// In the middle of a transaction time goes by for what follows in it; else the command is over when
// the server sleeps.
void Instance::sleep(Duration time) {
  if (!slow_.stack.at_work()) {
    pending_sleep_ += time;
    return;
  }
  slow_.sleeps = true;
  suspend_for(time);
  slow_.sleeps = false;
  if (slow_.abandoned) throw ScriptAbandoned{};
}

// Called on the command's stack. What the running command has begun is put aside meanwhile, for
// commands that are served while a script is BUSY.
void Instance::suspend_for(Duration time) {
  const Dataset::Halfway halfway = data_.stop_halfway();
  const SessionId session = std::exchange(running_session_, 0);
  const Command* const command = std::exchange(running_command_, nullptr);
  std::vector<Reply>* const answers = std::exchange(push_sink_, nullptr);
  Propagation::PendingEffects changes = propagation_.suspend();
  std::vector<ObservedKey> named = std::move(observed_keys_);
  const std::size_t named_count = std::exchange(observed_key_count_, 0);
  if (!std::exchange(slow_.suspended, true)) data_.stop_sweeping();
  slow_.due = kernel_.now() + time;
  await_step();
  slow_.stack.suspend();
  observed_keys_ = std::move(named);
  observed_key_count_ = named_count;
  running_session_ = session;
  running_command_ = command;
  push_sink_ = answers;
  data_.go_on(halfway);
  propagation_.resume(std::move(changes));
}

// The next instant at which something is to be done about the script.
void Instance::await_step() {
  SimTime next = slow_.due;
  if (const auto threshold = busy_from()) next = std::min(next, *threshold);
  kernel_.cancel(slow_.timer);
  slow_.timer = kernel_.at(next, {&Instance::on_script_step, this, generation_, kScriptStepEnds});
}

// When others are told; nothing when they are already, or never will be.
std::optional<SimTime> Instance::busy_from() const {
  constexpr std::int64_t kLongest = 7'000'000'000'000;  // an instant holds no more
  const std::int64_t threshold = config_.number(Setting::busy_reply_threshold);
  if (slow_.busy || slow_.sleeps || threshold == 0) return std::nullopt;
  return slow_.begun + std::chrono::milliseconds(std::min(threshold, kLongest));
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
  if (!slow_.suspended) return;  // it was shut down
  if (kernel_.now() < slow_.due) return await_step();
  kernel_.cancel(slow_.timer);
  if (slow_.stack.resume()) end_slow_script();
}

bool Instance::kill_script() {
  if (scripts_.has_written()) return false;
  scripts_.end_by(ScriptEngine::Ending::killed);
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
  complete_command(id, slow_.deferred, std::move(slow_.answer));
  drain();
}

// The server is gone, or begins anew: the script's frames are left, and nothing comes of it.
void Instance::abandon_script() {
  if (!slow_.suspended) return;
  kernel_.cancel(slow_.timer);
  scripts_.end_by(ScriptEngine::Ending::abandoned);
  slow_.abandoned = true;
  slow_.stack.resume();
  slow_.abandoned = false;
  slow_.suspended = false;
  slow_.busy = false;
}

}  // namespace holdfast::sim::redis
