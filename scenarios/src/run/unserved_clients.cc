#include "scenarios/src/run/unserved_clients.h"

#include <fmt/format.h>

#include <algorithm>

#include "reports/explain/text.h"

namespace holdfast::run {

std::string last_acquire_text(const history::History& history, history::ActorId actor,
                              history::ResourceId lock) {
  const auto last = std::find_if(history.events.rbegin(), history.events.rend(), [&](auto& event) {
    return event.is(history::Kind::acquire_returned) && event.actor == actor &&
           event.resource == lock;
  });
  if (last == history.events.rend()) return "";
  return fmt::format(": {}{}", report::acquire_outcome_name(last->acquire_outcome()),
                     last->note == 0 ? "" : " [" + history.notes[last->note] + "]");
}

std::string unserved_in_run_text(const history::History& history,
                                 const check::CheckResult& check_result) {
  std::string text;
  for (const auto& [actor, lock] : check_result.unserved) {
    text += fmt::format("; {} never got the lock {}{}", history.actors[actor],
                        history.resources[lock], last_acquire_text(history, actor, lock));
  }
  return text;
}

}  // namespace holdfast::run
