// mutual-exclusion: critical sections of different owners never overlap on a guarded resource.
//
// An owner is one incarnation of a client process. A critical section starts when the outermost
// acquire returns. It ends when the client leaves it, the client crashes or the run ends. A pause
// does not end it, so no lease-based lock satisfies this invariant under unbounded pauses. Empty or
// adjacent intervals do not overlap. Different locks conflict if they guard the same resource.
//
// Not checked without contention: a client must request the lock while another owner waits for it,
// holds it or has left its key behind.
#include <algorithm>

#include "reports/check/contention.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Classifies an overlap. Validity windows are only comparable if they belong to the same lock.
Blame blame_of(const Grant& a, const Grant& b) {
  if (a.lock != b.lock || !a.window_known) return Blame::none;
  return overlap(a.window, b.window) ? Blame::lock_unsafe : Blame::application_outlived_lease;
}

void report_overlap(CheckContext& context, GrantIndex first, GrantIndex second) {
  const Grant& a = context.grant(first);
  const Grant& b = context.grant(second);
  Witness& witness = context.add_violation(first, second);
  witness.resource = common_resource(context.lock(a.lock), context.lock(b.lock));
  witness.first = a.section;
  witness.second = b.section;
  witness.overlap = intersection(a.section, b.section);
  add_event(witness, a.window_end);
  add_event(witness, a.section_end);
  add_event(witness, b.section_end);
  witness.blame = blame_of(a, b);
}

bool contends_with_owner(const CheckContext& context, const Grant& asking) {
  const Timeline& timeline = context.timeline;
  const Interval wanted = active_interval(timeline, asking);
  return std::any_of(
      timeline.acquired.begin(), timeline.acquired.end(), [&](const GrantIndex index) {
        const Grant& holder = timeline.grants[index];
        return !holder.same_owner(asking) && timeline.share_a_resource(holder.lock, asking.lock) &&
               overlap(active_interval(timeline, holder), wanted);
      });
}

bool contends_with_key(const CheckContext& context, const Grant& asking) {
  const Timeline& timeline = context.timeline;
  const Interval wanted = active_interval(timeline, asking);
  return std::any_of(timeline.key_spans.begin() + 1, timeline.key_spans.end(),
                     [&](const auto& key) {
                       return key.grant != 0 && !timeline.grants[key.grant].same_owner(asking) &&
                              timeline.share_a_resource(key.lock, asking.lock) &&
                              overlap({key.from, key.to}, wanted);
                     });
}

bool is_contended(const CheckContext& context) {
  const auto first = context.timeline.grants.begin() + 1;
  const auto last = context.timeline.grants.end();
  return std::any_of(first, last,
                     [&](const Grant& each) { return contends_with_owner(context, each); }) ||
         std::any_of(first, last,
                     [&](const Grant& each) { return contends_with_key(context, each); });
}

}  // namespace

void check_mutual_exclusion(CheckContext& context) {
  auto& active = context.workspace.active;
  active.clear();
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    std::erase_if(active, [&](GrantIndex other) {
      return context.grant(other).section.end <= grant.section.begin;
    });
    for (const GrantIndex other : active) {
      const Grant& earlier = context.grant(other);
      if (earlier.same_owner(grant) || !overlap(earlier.section, grant.section)) continue;
      if (context.timeline.share_a_resource(earlier.lock, grant.lock))
        report_overlap(context, other, index);
    }
    active.push_back(index);
  }
  if (context.timeline.acquired.empty()) return context.finish("no client acquired a lock");
  context.finish(is_contended(context) ? "" : "no contention");
}

}  // namespace holdfast::check
