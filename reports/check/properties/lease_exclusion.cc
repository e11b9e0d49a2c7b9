// lease-exclusion: the validity windows of different grants of one lock never overlap.
// Readers may overlap with each other, and a semaphore admits as many windows as it has permits.
//
// A validity window is the time during which the lock assures a client that it is the owner. The
// window starts when the outermost acquire returns. It ends permanently when the client calls
// release, is notified of the loss, starts a held() call that returns false, or crashes. It also
// ends when the client's clock reaches valid_until or the run ends. If one of these happens before
// acquire returns, the window is empty. Adjacent windows do not overlap.
//
// Not checked if the run has no validity window with a known end, or only one acquire call. A
// shared lock needs contention, as for mutual-exclusion.
#include <algorithm>

#include "reports/check/context.h"
#include "reports/check/exclusion.h"

namespace holdfast::check {
namespace {

// Returns true if the lock had another acquire call that was not nested.
bool is_contended(const CheckContext& context, const Grant& holder) {
  if (holder.setup->is_shared()) return context.result.contended_grants > 0;
  return std::ranges::any_of(context.timeline.of_lock[holder.lock].grants, [&](GrantIndex other) {
    return other != holder.outer && context.grant(other).outer == other;
  });
}

}  // namespace

// Visits the validity windows in the order of their start.
void check_lease_exclusion(CheckContext& context) {
  Exclusion exclusion(context, &Grant::window, context.history.setup.locks.size());
  bool has_window = false;
  bool contended = false;
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    if (!grant.window_known || grant.window.empty()) continue;
    has_window = true;
    contended = contended || is_contended(context, grant);

    const auto always = [](GrantIndex) { return true; };
    exclusion.enter(grant.lock, grant, always, [&](std::span<const GrantIndex> holders) {
      Finding& finding = exclusion.add_violation(holders, grant);
      add_event(finding, context.grant(holders.front()).window_end);
      add_event(finding, grant.window_end);
    });
  }

  if (!has_window) return context.finish("no validity window with a known end");
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
