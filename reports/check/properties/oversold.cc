// oversold: a resource that starts with `start` items accepts at most `start` writes. Each write
// sells one item. The written values are ignored, because a lost update leaves a plausible value.
//
// Not checked if nothing was sold.
#include "reports/check/accesses.h"
#include "reports/check/context.h"

namespace holdfast::check {

// Counts the accepted writes to each stock, and reports those beyond its initial quantity.
void check_oversold(CheckContext& context) {
  const bool checked = check_workloads(context, [&](const history::DataChecks& stock) {
    std::int64_t sold = 0;
    GrantIndex before = 0;  // The grant that made the previous sale.
    EventIndex last_sale = kNoEvent;
    for_each_accepted(
        context, stock.resource, [&](const Event& event, Moment now, GrantIndex grant) {
          if (!event.is_write()) return;
          if (++sold > stock.start) {
            const GrantIndex other = before == grant ? 0 : before;
            add_event(report_access(context, stock.resource, now, grant, other), last_sale);
          }
          before = grant;
          last_sale = now.event;
        });
    return sold > 0;
  });
  context.finish(checked ? "" : "nothing was sold");
}

}  // namespace holdfast::check
