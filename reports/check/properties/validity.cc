// validity: whenever a client computes valid_until after an acquire or renewal, a quorum of nodes
// holds its key with an expiry time no earlier than valid_until. In addition, an acquire does not
// succeed if valid_until has already passed.
//
// Both times are compared in true time. A key counts as lasting long enough if it has no TTL or if
// a clock fault made its expiry time unknown. A lock that counts a plain TTL has no drift
// allowance, so it may exceed the expiry time by Redis's resolution of 1 ms plus Setup::slack. Only
// its arithmetic is checked: a key that was removed early still counts.
//
// Not checked if no client computed a validity window.
#include <algorithm>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Counts the lock's nodes on which the grant's key lasts at least to `until`, or has no known end.
std::uint32_t long_enough(const CheckContext& context, GrantIndex index, Nanos until) {
  const auto lasts = [until](const KeySpan& key) {
    return key.deadline < 0 || key.deadline >= until;
  };
  return context.timeline.votes(context.workspace.cells, context.grant(index).outer, lasts);
}

// Returns true if the acquire succeeded although this validity check found no time left.
bool won_too_late(const CheckContext& context, const Grant& grant, EventIndex check) {
  const Event& event = context.event(check);
  const bool is_known = event.validity_end() >= 0;  // A frozen clock never reaches a deadline.
  const bool over = is_known && event.validity_end() + context.history.setup.slack <= event.at;
  return over && !event.renewal() && grant.acquired && event.token == grant.token &&
         check < grant.returned.event;
}

}  // namespace

// Replays the keys, and compares each valid_until that a client computed with their expiry times.
void check_validity(CheckContext& context) {
  auto& cells = context.workspace.cells;
  cells.reset(context.timeline.cells());
  const auto& changes = context.timeline.changes;
  std::size_t next = 0;
  bool any = false;
  for (const EventIndex check : context.timeline.validity_checks) {
    // Apply the key changes before this computation. For a plain TTL, ignore the removals.
    for (; next < changes.size() && changes[next].event < check; ++next) {
      const CellChange& change = changes[next];
      if (change.span != 0 || context.history.setup.claims.tracks_leases()) cells.apply(change);
    }

    // A computation that found no time left claims nothing, unless the acquire succeeded anyway.
    const Event& event = context.event(check);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (index == 0 || !context.grant(index).window_known) continue;
    const bool plain_ttl = event.is(Kind::valid_until);
    if (plain_ttl && !context.grant(index).acquired) continue;  // The client crashed in the call.
    const bool late = !plain_ttl && won_too_late(context, context.grant(index), check);
    if (!late && event.validity_end() <= event.at) continue;
    any = true;

    const std::uint32_t quorum = context.lock(context.grant(index).lock).quorum;
    const Nanos tolerance = plain_ttl ? kExpiryResolution + context.history.setup.slack : 0;
    if (!late && long_enough(context, index, event.validity_end() - tolerance) >= quorum) continue;

    Finding& finding = context.add_violation(index, 0);
    finding.first = {event.at, std::max(event.at, event.validity_end())};
    finding.overlap = {event.at, event.at};
    if (late) finding.seen = Cause::unchecked_validity;
    add_event(finding, context.grant(index).sent.event);
    add_event(finding, check);
  }
  context.finish(any ? "" : "no client computed a validity window");
}

}  // namespace holdfast::check
