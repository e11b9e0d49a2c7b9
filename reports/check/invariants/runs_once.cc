// runs-once: the resource accepts at most one write in the whole run. Each write represents one
// execution of a task.
//
// Not checked if the task was not run.
#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {

// Remembers the first accepted write to each task, and reports every later one.
void check_runs_once(CheckContext& context) {
  const bool checked = check_workloads(context, [&](const history::Workload& task) {
    Moment first;
    GrantIndex runner = 0;  // The grant that made the first write.
    for_each_accepted(
        context, task.resource, [&](const Event& event, Moment now, GrantIndex grant) {
          if (!event.is_write()) return;
          if (first.happened()) {
            const GrantIndex other = runner == grant ? 0 : runner;
            Witness& witness = report_access(context, task.resource, now, grant, other);
            add_event(witness, first.event);
          } else {
            first = now;
            runner = grant;
          }
        });
    return first.happened();
  });
  context.finish(checked ? "" : "the task was not run");
}

}  // namespace holdfast::check
