// Finds printed-overlap. The rule is that no program prints its `begin` line while another has
// printed more of those than `end` lines. A crash or an exit ends a program's sections.
//
// An `end` line may follow the unlock, or be skipped by an exception. A violation is therefore only
// a warning.
#include <map>

#include "reports/check/context.h"

namespace holdfast::check {

void check_printed_overlap(CheckContext& context) {
  std::map<ActorId, std::vector<EventIndex>> open;  // The `begin` lines without an end.
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& event = context.event(i);
    if (event.is(Kind::process_crashed, Kind::client_done)) open.erase(event.actor);
    if (!event.is(Kind::section_printed)) continue;

    std::vector<EventIndex>& own = open[event.actor];
    if (!event.begins_section()) {
      if (!own.empty()) own.pop_back();
      continue;
    }
    own.push_back(i);
    for (const auto& [other, lines] : open) {
      if (other == event.actor || lines.empty()) continue;
      Finding& finding = context.add_violation_at(i);
      finding.first_actor = other;
      finding.second_actor = event.actor;
      add_event(finding, lines.back());
    }
  }
  context.finish("");
}

}  // namespace holdfast::check
