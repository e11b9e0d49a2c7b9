// runs-once: of a resource that a workload declares so: an accepted write is a run of the task, and
// there is one at most in the whole history, whoever makes it.
//
// Not judged: not declared; the world does not see accesses; or the task was not run.
#include "reports/check/accesses.h"
#include "reports/check/invariants.h"

namespace holdfast::check {

void runs_once(Case& one) {
  judge_workloads(
      one, Invariant::runs_once, &history::Workload::runs_once, "the task was not run",
      [&](const history::Workload& task) {
        Moment first;
        GrantIndex runner = 0;
        each_accepted(one, task.resource, [&](const Event& event, Moment now, GrantIndex grant) {
          if (!is_write(event)) return;
          if (first.happened()) {
            const GrantIndex other = runner == grant ? 0 : runner;
            Witness& witness =
                witness_access(one, Invariant::runs_once, task.resource, now, grant, other);
            add_event(witness, first.event);
          } else {
            first = now;
            runner = grant;
          }
        });
        return first.happened();
      });
}

}  // namespace holdfast::check
