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
  if (a.lock != b.lock || !a.window_known || !b.window_known) return Blame::none;
  return overlap(a.window, b.window) ? Blame::lock_unsafe : Blame::application_outlived_lease;
}

// Reports two overlapping critical sections, and classifies the overlap.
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

// Returns true if a client wanted a resource while another owner was active on it, even through
// another lock, or still had a key there.
bool is_contended(const CheckContext& context) {
  const Timeline& timeline = context.timeline;

  // Index when each owner was active on each resource, or had a key.
  OverlapIndex& held = context.workspace.intervals;
  held.clear();
  const auto add = [&](const Grant& holder, Interval time) {
    if (time.empty()) return;
    for (const ResourceId resource : guarded_by(context.lock(holder.lock))) {
      held.add(resource, time, holder.owner());
    }
  };
  for (const GrantIndex index : timeline.acquired) {
    add(context.grant(index), active_interval(timeline, context.grant(index)));
  }
  for (const KeySpan& key : timeline.key_spans) {
    if (key.grant != 0) add(context.grant(key.grant), {key.from, key.to});
  }
  held.build();

  return std::any_of(timeline.grants.begin() + 1, timeline.grants.end(), [&](const Grant& asking) {
    const Interval wanted = active_interval(timeline, asking);
    const auto is_held = [&](ResourceId resource) {
      return held.overlaps(resource, wanted, asking.owner());
    };
    return !wanted.empty() && std::ranges::any_of(guarded_by(context.lock(asking.lock)), is_held);
  });
}

}  // namespace

// Visits the critical sections in the order of their start, and reports each earlier section of
// another owner that is still open on the same resource.
void check_mutual_exclusion(CheckContext& context) {
  auto& active = context.workspace.lists;  // The open critical sections on each resource.
  reset_lists(active, context.history.resources.size());
  for (const GrantIndex index : context.timeline.acquired) {
    const Grant& grant = context.grant(index);
    const history::LockSetup& lock = context.lock(grant.lock);
    for (const ResourceId resource : guarded_by(lock)) {
      // Forget the sections that have ended and, once there are enough witnesses, the reported
      // ones.
      std::erase_if(active[resource], [&](GrantIndex other) {
        const Grant& earlier = context.grant(other);
        if (earlier.section.end <= grant.section.begin) return true;
        if (earlier.same_owner(grant) || !overlap(earlier.section, grant.section)) return false;
        // Locks that share several resources are reported only for the first.
        if (common_resource(context.lock(earlier.lock), lock) != resource) return false;
        report_overlap(context, other, index);
        return context.has_enough_witnesses();
      });
      active[resource].push_back(index);
    }
  }

  if (context.timeline.acquired.empty()) return context.finish("no client acquired a lock");
  const bool contended = context.result.contended_grants > 0 || is_contended(context);
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
