#include "scenarios/src/worlds/common/callers.h"

#include <utility>

namespace holdfast::worlds {

std::vector<history::ActorId> callers_in(const history::Setup& setup, history::ActorId process) {
  std::vector<history::ActorId> callers;
  for (const history::Caller& caller : setup.callers) {
    if (caller.process == process) callers.push_back(caller.client);
  }
  return callers;
}

void copy_events_to_callers(history::History& history) {
  if (history.setup.callers.empty()) return;
  const auto append = [&history](history::Event event) {
    event.seq = static_cast<std::uint32_t>(history.events.size());
    history.events.push_back(event);
  };

  for (history::Event event : std::exchange(history.events, {})) {
    append(event);
    if (!event.disrupts_process() && !event.changes_clock() && !event.changes_topology()) continue;

    // One uncaught error is one violation, however many callers it ends.
    if (event.is(history::Kind::process_crashed)) event.set_uncaught_error(false);
    for (const history::ActorId caller : callers_in(history.setup, event.actor)) {
      event.actor = caller;
      append(event);
    }
  }
}

}  // namespace holdfast::worlds
