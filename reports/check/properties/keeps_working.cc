// keeps-working: no copy of an application ends with an error, and work resumes after the faults.
#include "reports/check/context.h"

namespace holdfast::check {

void check_keeps_working(CheckContext& context) {
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& event = context.event(i);
    const bool has_died = event.is(Kind::client_done) && event.has_failed();
    if (has_died || event.is(Kind::work_stopped)) context.add_violation_at(i);
  }
  context.finish("");
}

}  // namespace holdfast::check
