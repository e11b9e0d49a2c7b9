// runs-once: the resource accepts at most one write in the whole run. Each write represents one
// execution of a task. In an application, no two `job` lines have the same id.
//
// Not checked if the task was not run.
#include <map>

#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

void check_job_ids(CheckContext& context) {
  std::map<history::TokenId, EventIndex> first_runs;
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& job = context.event(i);
    if (!job.is(Kind::job_started) || job.token == 0) continue;
    const auto [first, is_new] = first_runs.try_emplace(job.token, i);
    if (is_new) continue;

    Finding& finding = context.add_violation_at(i);
    finding.second_actor = context.event(first->second).actor;
    add_event(finding, first->second);
  }
  context.finish(first_runs.empty() ? "no line had a job's id" : "");
}

}  // namespace

// Remembers the first accepted write to each task, and reports every later one.
void check_runs_once(CheckContext& context) {
  if (context.history.setup.is_application()) return check_job_ids(context);
  const bool checked = check_workloads(context, [&](const history::DataChecks& task) {
    Moment first;
    GrantIndex runner = 0;  // The grant that made the first write.
    for_each_accepted(
        context, task.resource, [&](const Event& event, Moment now, GrantIndex grant) {
          if (!event.is_write()) return;
          if (first.happened()) {
            const GrantIndex other = runner == grant ? 0 : runner;
            Finding& finding = report_access(context, task.resource, now, grant, other);
            add_event(finding, first.event);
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
