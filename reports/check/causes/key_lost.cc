// Finds key-lost. The rule is that throughout every validity window, a quorum of the lock's nodes
// holds a key of that grant which is unexpired by the node's own clock. backing.h says which nodes
// count.
//
// The check uses server events instead of trusting the client. It needs no competing client. For an
// exclusive lock, it implies lease-exclusion.
//
// Not checked if the run has no validity window with a known end (see lease_exclusion.cc).
#include "reports/check/context.h"
#include "reports/check/index/backing.h"

namespace holdfast::check {

void check_key_lost(CheckContext& context) {
  const auto window = [](const Grant& grant) {
    return grant.window_known ? grant.window : Interval();
  };
  const bool checked = find_unbacked(context, window, [&context](const Unbacked& gap) {
    const Grant& grant = context.grant(gap.grant);
    Finding& finding = context.add_violation(gap.grant, gap.competitor);
    finding.node = context.event(gap.since.event).node;
    finding.first = grant.window;
    finding.overlap = {gap.since.at, gap.until.at};
    add_event(finding, gap.since.event);
    add_event(finding, grant.window_end);
  });
  context.finish(checked ? "" : "no validity window with a known end");
}

}  // namespace holdfast::check
