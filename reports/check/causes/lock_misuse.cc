// lock-misuse: a request shows a history::Pattern. That proves no harm, so it is only a warning.
#include "reports/check/context.h"

namespace holdfast::check {

void check_lock_misuse(CheckContext& context) {
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    if (context.event(i).is(Kind::pattern_seen)) context.add_violation_at(i);
  }
  context.finish("");
}

}  // namespace holdfast::check
