// The rows whose incident is in the process of a client.
#include "scenarios/src/suite/measure/form_parts.h"

namespace holdfast::suite {
namespace {

using model::ClockChange;

// Returns a fault on the victim's process, which lasts for its size if it has one.
PlacedFaults on_victim(const model::Fault& effect) {
  return [effect](const Placement& at) {
    return Faults{plan::on_process(effect, at.victim, at.onset.when_to_stop, at.length())};
  };
}

}  // namespace

Forms jobs() { return only({.for_overlap = kGranted | kAfterRace, .for_recovery = kGranted}); }

Forms pauses() {
  const auto pause = on_victim(model::Pause{});
  // The client's timeout is already running, but its request leaves only after the pause.
  const auto while_connecting = [pause](Placement at) {
    at.onset.when_to_stop = {.at = Stage::kStart + std::chrono::microseconds(1)};
    return pause(at);
  };
  return {
      {"stopped process",
       {{.target = Target::holder,
         .for_overlap = kWhileHolding | kBeforeWrite | kAtCommands,
         .for_recovery = kAtCommands | kWhileWaiting,
         .faults = pause},
        {.target = Target::holder, .for_recovery = kBeforeAcquire, .faults = while_connecting}}},
      {"stopped clock",
       {{.target = Target::holder,
         .for_overlap = kWhileHolding,
         .for_recovery = kGranted,
         .faults = on_victim(ClockChange{ClockChange::Mode::freeze})}}}};
}

Forms client_clocks() {
  const auto jump = [](int sign) {
    return [sign](const Placement& at) {
      return Faults{
          plan::on_process(ClockChange{.step = sign * at.size}, at.victim, at.onset.when)};
    };
  };
  return {{"jump ahead",
           {{.target = Target::holder, .for_overlap = kGranted, .faults = jump(1)},
            {.target = Target::rival, .for_overlap = kBeforeAcquire, .faults = jump(1)}}},
          {"jump back",
           {{.target = Target::holder,
             .for_overlap = kBeforeAcquire | kWhileHolding,
             .for_recovery = kWhileWaiting,
             .faults = jump(-1)}}}};
}

Forms client_crashes() {
  return only({.target = Target::holder,
               .for_recovery = kGranted | kAtCommands | kWhileWaiting,
               .faults = on_victim(model::Crash{})});
}

Forms cancellations(const Stage& stage) {
  if (!worlds::can_cancel(stage.subject.scenario)) return {};
  return only({.target = Target::holder,
               .for_overlap = kInAcquire | kGranted,
               .for_recovery = kInAcquire | kGranted | kWhileWaiting,
               .faults = on_victim(model::Cancel{})});
}

}  // namespace holdfast::suite
