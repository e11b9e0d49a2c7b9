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

namespace holdfast::check {
namespace {

// Returns true if the lock had another acquire call that was not nested.
bool is_contended(const CheckContext& context, const Grant& holder) {
  if (holder.setup->is_shared()) return context.result.contended_grants > 0;
  return std::ranges::any_of(context.timeline.of_lock[holder.lock].grants, [&](GrantIndex other) {
    return other != holder.outer && context.grant(other).outer == other;
  });
}

// Reports that the window of `grant` began within the windows of `holders`: one, or one for each
// permit. The finding names the holder whose key ended first.
void report_windows(CheckContext& context, std::span<GrantIndex> holders, const Grant& grant) {
  std::ranges::sort(holders, {}, [&](GrantIndex one) {
    return std::pair(context.timeline.key_spans[context.grant(one).last_key].to, one);
  });
  Finding& finding = context.add_violation(holders.front(), grant.index);
  finding.first = context.grant(holders.front()).window;
  finding.overlap = finding.second = grant.window;
  for (const GrantIndex holder : holders) {
    finding.overlap = intersection(finding.overlap, context.grant(holder).window);
    add_event(finding, context.grant(holder).returned.event);
  }
  add_event(finding, context.grant(holders.front()).window_end);
  add_event(finding, grant.window_end);
}

// Reports the conflicts of a new window with the `open` ones. Forgets those that have ended and,
// to keep the running time linear, some that it has reported.
void compare_windows(CheckContext& context, std::vector<GrantIndex>& open, const Grant& grant) {
  const std::uint32_t permits = grant.setup->permits;
  std::erase_if(open, [&](GrantIndex other) {
    if (context.grant(other).window.end <= grant.window.begin) return true;
    if (permits > 1) return false;
    report_windows(context, {&other, 1}, grant);
    return context.has_enough_findings();
  });
  if (permits <= 1 || open.size() < permits) return;
  report_windows(context, open, grant);
  open.erase(open.begin());
}

}  // namespace

// Visits the validity windows in the order of their start.
void check_lease_exclusion(CheckContext& context) {
  auto& open = context.workspace.lists;  // Two lists for each lock: non-readers, then readers.
  reset_lists(open, 2 * context.history.setup.locks.size());
  bool has_window = false;
  bool contended = false;
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    if (!grant.window_known || grant.window.empty()) continue;
    has_window = true;
    contended = contended || is_contended(context, grant);

    const std::size_t holders = std::size_t{2} * grant.lock, readers = holders + 1;
    compare_windows(context, open[holders], grant);
    if (!grant.reads) compare_windows(context, open[readers], grant);
    open[grant.reads ? readers : holders].push_back(index);
  }

  if (!has_window) return context.finish("no validity window with a known end");
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
