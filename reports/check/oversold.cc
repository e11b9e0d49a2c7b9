// oversold: of a resource that a workload declares so, with `start` items: each accepted write
// sells one, and no more than `start` are accepted. What the values say is not asked: a lost update
// leaves a value that looks right.
//
// Not judged: not declared; the world does not see accesses; or nothing was sold.
#include "reports/check/accesses.h"
#include "reports/check/invariants.h"

namespace holdfast::check {

void oversold(Case& one) {
  judge_workloads(
      one, Invariant::oversold, &history::Workload::oversold, "nothing was sold",
      [&](const history::Workload& stock) {
        std::int64_t sold = 0;
        GrantIndex before = 0;
        EventIndex last_sale = kNoEvent;
        each_accepted(one, stock.resource, [&](const Event& event, Moment now, GrantIndex grant) {
          if (!is_write(event)) return;
          if (++sold > stock.start) {
            const GrantIndex other = before == grant ? 0 : before;
            add_event(witness_access(one, Invariant::oversold, stock.resource, now, grant, other),
                      last_sale);
          }
          before = grant;
          last_sale = now.event;
        });
        return sold > 0;
      });
}

}  // namespace holdfast::check
