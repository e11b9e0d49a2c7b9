// lease-exclusion: the validity windows of different grants of one lock never overlap.
//
// A validity window is the time during which the lock assures a client that it is the owner. The
// window starts when the outermost acquire returns. It ends permanently when the client calls
// release, is notified of the loss, starts a held() call that returns false, or crashes. It also
// ends when the client's clock reaches valid_until or the run ends. If one of these happens before
// acquire returns, the window is empty. Adjacent windows do not overlap.
//
// Not checked if the run has no validity window with a known end, or only one acquire call.
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

void report_leases(CheckContext& context, GrantIndex first, GrantIndex second) {
  const Grant& a = context.grant(first);
  const Grant& b = context.grant(second);
  Witness& witness = context.add_violation(first, second);
  witness.first = a.window;
  witness.second = b.window;
  witness.overlap = intersection(a.window, b.window);
  add_event(witness, a.window_end);
  add_event(witness, b.window_end);
  witness.blame = overlap(a.section, b.section) ? Blame::lock_unsafe : Blame::only_leases_overlap;
}

bool is_contended(const CheckContext& context, const Grant& holder) {
  const auto& grants = context.timeline.grants;
  for (std::size_t i = 1; i < grants.size(); ++i) {
    if (grants[i].lock == holder.lock && &grants[i] != &holder && grants[i].outer == i) return true;
  }
  return false;
}

}  // namespace

void check_lease_exclusion(CheckContext& context) {
  auto& active = context.workspace.active;
  active.clear();
  bool has_window = false;
  bool contended = false;
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    if (!grant.window_known || grant.window.empty()) continue;
    has_window = true;
    contended = contended || is_contended(context, grant);
    std::erase_if(active, [&](GrantIndex other) {
      return context.grant(other).window.end <= grant.window.begin;
    });
    for (const GrantIndex other : active) {
      if (context.grant(other).lock == grant.lock) report_leases(context, other, index);
    }
    active.push_back(index);
  }
  if (!has_window) return context.finish("no validity window with a known end");
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
