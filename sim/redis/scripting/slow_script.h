// Suspends and resumes a command that takes simulated time: a slow script, or an EXEC with DEBUG
// SLEEP. It runs on its own stack and is suspended between steps. Meanwhile other clients wait or
// get a BUSY error (conformance case L12).
//
// A step of kScriptStep instructions takes 1 ms, about as long as in real Redis. After
// kEndlessSteps steps the script is assumed to be endless. Each further step then takes an eighth
// of the elapsed time, so that hours are cheap to simulate.
#pragma once

#include <cstdint>

#include "sim/redis/clients/replies.h"
#include "sim/redis/scripting/script_stack.h"
#include "sim/redis/server/configuration.h"
#include "sim/redis/store/observed_keys.h"

namespace holdfast::sim::redis {

inline constexpr int kScriptStep = 100'000;       // In Lua instructions.
inline constexpr int kScriptReport = 1'000;       // See ServerObserver::script_may_continue().
inline constexpr int kInstructionsPerCall = 100;  // The fixed cost of a redis.call.
inline constexpr std::uint64_t kEndlessSteps = 1'000;

struct ScriptAbandoned {};  // Unwinds the command's stack if the server stops during a script.

class SlowScript {
 public:
  SlowScript(ServerProcess& process, const Configuration& config, Dataset& data, Sessions& sessions,
             Replies& replies, ObservedKeys& observed);

  // -- Called from the server's stack
  // Runs `work` with the argument `on_step.self`. Returns true if it finished. Otherwise `on_step`
  // fires when the step ends or the busy threshold passes, and must call turn_busy() and resume().
  bool start(ScriptStack::Work work, Action on_step);
  bool turn_busy();  // Returns true, once, if the script has run for busy-reply-threshold.
  bool resume();     // Continues the work if its step has ended. Returns true if it finished.
  void end_step();   // Ends the current step now, for SCRIPT KILL.
  void abandon();    // Unwinds the suspended work. The caller must abort a Lua script first.

  // -- Called by the work
  // Suspends the work for the time that `new_steps` take. `steps` is the total so far. Returns
  // false if the caller does not run on this stack, and therefore cannot be suspended.
  bool advance_time(std::uint64_t steps, std::uint64_t new_steps);
  // Suspends the work for DEBUG SLEEP. Other clients wait without getting BUSY.
  void sleep(Duration time);

  bool is_executing() const { return stack_.is_running(); }  // The caller is part of the work.
  // Returns true if the caller is another client's command, which runs between two steps.
  bool is_interrupted() const { return process_.suspended() && !is_executing(); }
  bool is_busy() const { return busy_; }
  Duration elapsed() const { return process_.kernel().now() - start_time_; }

 private:
  void suspend_for(Duration time);
  void await_step();
  std::optional<SimTime> busy_from() const;
  void finish();

  ServerProcess& process_;
  const Configuration& config_;
  // These four hold the state of the current command, which is set aside during a suspension.
  Dataset& data_;
  Sessions& sessions_;
  Replies& replies_;
  ObservedKeys& observed_;

  ScriptStack stack_;
  bool busy_ = false;
  bool sleeping_ = false;
  bool abandoned_ = false;
  SimTime start_time_{};
  SimTime due_{};  // When the current step ends.
  Action on_step_;
  EventId timer_;
};

}  // namespace holdfast::sim::redis
