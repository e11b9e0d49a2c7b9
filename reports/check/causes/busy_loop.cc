// Finds busy-loop. The rule is that a driver's library does not send kBusyCommands commands for its
// locks to one server without a pause, and without a new call from the application. See
// busy_loop.h.
//
// The finding covers exactly that many commands. Applies only to scenarios with drivers.
#include "reports/check/busy_loop.h"

#include "reports/check/context.h"

namespace holdfast::check {

void check_busy_loop(CheckContext& context) {
  CommandStreaks streaks(context.history.setup);
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& command = context.event(i);
    const CommandStreak streak = streaks.add(command);
    if (streak.commands != kBusyCommands) continue;

    Finding& finding =
        context.add_violation_at(i, context.timeline.find(command.actor, command.grant));
    finding.resource = command.resource;
    finding.node = command.node;
    finding.first = {streak.first, streak.last};
  }
  context.finish(context.timeline.keys.empty() ? "no lock key" : "");
}

}  // namespace holdfast::check
