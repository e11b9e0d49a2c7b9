// final-check: the application's own check of its data passes after the time limit.
//
// Work that is still under way can fail a check, so only the last attempt counts.
//
// Not checked if that attempt gave no result.
#include <ranges>

#include "reports/check/context.h"

namespace holdfast::check {

void check_final_data(CheckContext& context) {
  const auto& events = context.history.events;
  const auto last =
      std::ranges::find(events | std::views::reverse, Kind::check_returned, &Event::kind);
  if (last == events.rend() || last->check_outcome() == history::CheckOutcome::unknown) {
    return context.finish("the check gave no result");
  }

  if (last->check_outcome() == history::CheckOutcome::failed) {
    context.add_violation_at(static_cast<EventIndex>(&*last - events.data()));
  }
  context.finish("");
}

}  // namespace holdfast::check
