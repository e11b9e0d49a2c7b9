// lease-exclusion: the validity windows of different grants of one lock never overlap.
//
// A validity window is the time during which the lock assures a client that it is the owner. The
// window starts when the outermost acquire returns. It ends permanently when the client calls
// release, is notified of the loss, starts a held() call that returns false, or crashes. It also
// ends when the client's clock reaches valid_until or the run ends. If one of these happens before
// acquire returns, the window is empty. Adjacent windows do not overlap.
//
// Not checked if the run has no validity window with a known end, or only one acquire call.
#include <algorithm>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Reports two overlapping validity windows, and notes whether the critical sections overlapped,
// too.
void report_leases(CheckContext& context, GrantIndex first, GrantIndex second) {
  const Grant& a = context.grant(first);
  const Grant& b = context.grant(second);
  Witness& witness = context.add_violation(first, second);
  witness.first = a.window;
  witness.second = b.window;
  witness.overlap = intersection(a.window, b.window);
  add_event(witness, a.window_end);
  add_event(witness, b.window_end);

  if (context.history.setup.world == history::World::serve) {
    return;  // The critical sections are unknown.
  }
  witness.blame = overlap(a.section, b.section) ? Blame::lock_unsafe : Blame::only_leases_overlap;
}

// Returns true if the lock had another acquire call that was not nested.
bool is_contended(const CheckContext& context, const Grant& holder) {
  return std::ranges::any_of(context.timeline.of_lock[holder.lock].grants, [&](GrantIndex other) {
    return other != holder.outer && context.grant(other).outer == other;
  });
}

}  // namespace

// Visits the validity windows in the order of their start, and reports each earlier window of the
// same lock that is still open.
void check_lease_exclusion(CheckContext& context) {
  auto& active = context.workspace.lists;  // The open windows of each lock.
  reset_lists(active, context.history.setup.locks.size());
  bool has_window = false;
  bool contended = false;
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    if (!grant.window_known || grant.window.empty()) continue;
    has_window = true;
    contended = contended || is_contended(context, grant);

    // Forget the windows that have ended and, once there are enough witnesses, the reported ones.
    std::erase_if(active[grant.lock], [&](GrantIndex other) {
      if (context.grant(other).window.end <= grant.window.begin) return true;
      report_leases(context, other, index);
      return context.has_enough_witnesses();
    });
    active[grant.lock].push_back(index);
  }

  if (!has_window) return context.finish("no validity window with a known end");
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
