// keeps-working: no copy of an application ends with an error, and work resumes after the faults.
//
// lock-use: no request shows a history::Pattern. A pattern proves no harm, so a violation is only a
// warning.
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

void report_each_event(CheckContext& context, bool (*violates)(const Event&)) {
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    if (violates(context.event(i))) context.add_violation_at(i);
  }
  context.finish("");
}

}  // namespace

void check_keeps_working(CheckContext& context) {
  report_each_event(context, [](const Event& event) {
    return event.is(Kind::work_stopped) || (event.is(Kind::client_done) && event.has_failed());
  });
}

void check_lock_use(CheckContext& context) {
  report_each_event(context, [](const Event& event) { return event.is(Kind::pattern_seen); });
}

}  // namespace holdfast::check
