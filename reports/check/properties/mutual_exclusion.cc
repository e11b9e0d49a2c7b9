// mutual-exclusion: critical sections of different owners never overlap on a guarded resource.
// Readers may overlap with each other, and a semaphore admits as many owners as it has permits.
//
// An owner is one incarnation of a client process. A critical section starts when the outermost
// acquire returns. It ends when the client leaves it, the client crashes or the run ends. A pause
// does not end it, so no lease-based lock satisfies this check under unbounded pauses.
// Adjacent intervals do not overlap. A section of length zero counts, unless the client had already
// lost the lock or crashed. Different locks conflict if they guard the same resource.
//
// Not checked without contention: a client must request the lock while another owner waits for it,
// holds it or has left its key behind. Two readers do not contend, and a semaphore is contended
// only while more clients want it than it has permits.
#include <algorithm>

#include "reports/check/context.h"
#include "reports/check/index/contention.h"

namespace holdfast::check {
namespace {

// Returns true if a client wanted a resource while another owner was active on it, even through
// another lock, or still had a key there.
bool is_contended(const CheckContext& context) {
  const Timeline& timeline = context.timeline;

  // For each resource, collect the intervals in which an owner was active or had a key on a server.
  OverlapIndex& held = context.workspace.intervals;
  held.clear();
  const auto add = [&](const Grant& holder, Interval time) {
    if (time.empty() || holder.setup->permits > 1) return;
    for (const ResourceId resource : guarded_by(context.lock(holder.lock))) {
      held.add(OverlapIndex::key_of(resource, holder.reads ? 1 : 0), time, holder.owner());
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
      return has_rival(held, resource, asking, wanted, asking.owner());
    };
    return !wanted.empty() && std::ranges::any_of(guarded_by(context.lock(asking.lock)), is_held);
  });
}

}  // namespace

// contract/contract.cc finds the overlaps, and finish() reports them.
void check_mutual_exclusion(CheckContext& context) {
  if (context.timeline.acquired.empty()) return context.finish("no client acquired a lock");
  const bool contended = context.result.contended_grants > 0 || is_contended(context);
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
