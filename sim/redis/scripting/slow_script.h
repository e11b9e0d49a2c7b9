// The state of a script that takes simulated time. The script is suspended between steps. Meanwhile
// other clients wait or get a BUSY error (conformance case L12).
//
// A step of kScriptStep instructions takes 1 ms, about as long as in real Redis. After
// kEndlessSteps steps the script is assumed to be endless. Each further step then takes an eighth
// of the elapsed time, so that hours are cheap to simulate.
#pragma once

#include <cstdint>

#include "sim/core/kernel.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/script_stack.h"

namespace holdfast::sim::redis {

inline constexpr int kScriptStep = 100'000;       // In Lua instructions.
inline constexpr int kInstructionsPerCall = 100;  // The fixed cost of a redis.call.
inline constexpr std::uint64_t kEndlessSteps = 1'000;

struct SlowScript {
  ScriptStack stack = {};
  // These fields describe the EVAL, FCALL or EXEC that runs the script.
  SessionId session = 0;
  const CommandSpec* spec = nullptr;
  Command command = {};
  Reply reply = {};
  bool deferred = false;
  // The script is waiting for its next step.
  bool suspended = false;
  bool busy = false;      // The script has run longer than busy-reply-threshold.
  bool overdue = false;   // A step ended while the server was paused.
  bool sleeping = false;  // In DEBUG SLEEP, during which clients wait without getting BUSY.
  bool abandoned = false;
  SimTime start_time{};
  SimTime due{};  // When the current step ends.
  EventId timer = {};
};

}  // namespace holdfast::sim::redis
