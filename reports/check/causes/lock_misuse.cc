// Finds lock-misuse: an application's request shows one of the suspicious uses of a lock that
// history::Pattern lists. A pattern does not prove harm, so the finding is only a warning.
#include "reports/check/context.h"

namespace holdfast::check {

void check_lock_misuse(CheckContext& context) {
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    if (context.event(i).is(Kind::pattern_seen)) context.add_violation_at(i);
  }
  context.finish("");
}

}  // namespace holdfast::check
