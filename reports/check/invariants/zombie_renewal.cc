// zombie-renewal: a lock does not renew a lease that is over.
//
// No stray write (see stray_writes.h) prolongs a key, or recreates the key of a successful acquire.
// One that creates a key after a failed acquire is a late attempt, and counts only as a `leak`.
//
// The lock core reports its renewals, and must meet two stricter rules under every fault:
// - It sends no renewal after it has called release, been notified of the loss or crashed.
// - No renewal changes a key after release has returned `released`. A renewal that was sent in time
//   may execute late, for example on a paused node. That is allowed if the client's release then
//   deletes the key, or if the key disappears or the run ends while the release may still be in
//   flight. It is also allowed if the client could not clean up (cleanup.h).
//
// Not checked if no client renewed a lease, or without the servers' keys.
#include <algorithm>

#include "reports/check/cleanup.h"
#include "reports/check/context.h"
#include "reports/check/stray_writes.h"

namespace holdfast::check {
namespace {

// Returns the event that ended the grant before `event`, or kNoEvent.
EventIndex ended_before(const Grant& grant, EventIndex event) {
  for (const Moment& end : {grant.release_called, grant.lost, grant.crashed}) {
    if (end.happened() && end.event < event) return end.event;
  }
  return kNoEvent;
}

// Reports a renewal that came after the event `end` had ended its grant, and marks the grant as
// reported.
void report_renewal(CheckContext& context, GrantIndex index, EventIndex renewal, EventIndex end) {
  const Event& event = context.event(renewal);
  Witness& witness = context.add_violation(index, 0);
  witness.node = event.node;
  witness.first = context.grant(index).window;
  witness.overlap = {event.at, event.at};
  add_event(witness, end);
  add_event(witness, renewal);
  context.workspace.flags[index] = 1;
}

// Returns the span that replaced this one after a change of TTL or value. It must exist.
KeySpanIndex next_span(const std::vector<KeySpan>& key_spans, KeySpanIndex index) {
  const EventIndex change = key_spans[index].closed;
  const auto next = std::ranges::lower_bound(key_spans.begin() + index, key_spans.end(), change, {},
                                             &KeySpan::opened);
  HOLDFAST_CHECK(next != key_spans.end() && next->opened == change);
  return static_cast<KeySpanIndex>(next - key_spans.begin());
}

// Returns the time by which the release that follows a late renewal must have executed. The release
// may be delayed as much as the renewal was. Nodes execute renewals in order, so the nth TTL change
// comes from the nth renewal or a later one.
Nanos release_due(const CheckContext& context, Cleanup& cleanup, GrantIndex owner,
                  EventIndex change, std::size_t nth) {
  const Grant& grant = context.grant(owner);
  const Nanos changed = context.event(change).at;
  const auto& renewals = context.workspace.lists[owner];
  const Nanos renewed =
      renewals.empty() ? changed : context.event(renewals[std::min(nth, renewals.size()) - 1]).at;
  const Interval rest{grant.release_called.at + (changed - renewed), context.timeline.end};
  return cleanup.execution_deadline(grant, context.event(change).node, rest);
}

// Returns true if the owner deleted the key or the key was gone by `due`.
bool cleaned_up(const CheckContext& context, GrantIndex owner, Nanos due, KeySpanIndex index) {
  const auto& key_spans = context.timeline.key_spans;
  const ActorId setter = key_spans[index].setter;

  // Follow the key through the owner's further changes, until something removes it.
  while (key_spans[index].closed != kNoEvent) {
    const Event& end = context.event(key_spans[index].closed);
    if (end.kind == Kind::key_deleted) return end.actor == setter;
    if (end.kind == Kind::key_expired || end.kind == Kind::key_dropped) break;
    if (end.kind != Kind::key_ttl_changed && end.kind != Kind::key_set) return false;
    index = next_span(key_spans, index);
    if (key_spans[index].grant != owner) return false;
  }
  return key_spans[index].to <= due;
}

// Reports each renewal that executed after its release had returned `released`, unless the key was
// then cleaned up or the client is excused.
void check_ttl_changes(CheckContext& context) {
  Cleanup cleanup(context);
  const std::size_t nodes = context.history.nodes.size();
  auto& changes = context.workspace.counts;  // Indexed by grant and node.
  changes.assign(context.timeline.grants.size() * nodes, 0);

  for (const KeyWrite& write : context.timeline.key_writes) {
    // Count the grant's renewals on this node.
    const Event& event = context.event(write.event);
    const GrantIndex owner = context.timeline.key_spans[write.previous].grant;
    if (event.kind != Kind::key_ttl_changed || owner == 0) continue;
    if (!context.grant(owner).tracks_lease()) continue;
    // The first TTL of a key is part of the acquire, as in HSET followed by PEXPIRE.
    if (context.timeline.key_spans[write.previous].deadline == kNoTtl) continue;
    const std::size_t nth = ++changes[owner * nodes + event.node];
    if (context.workspace.flags[owner] != 0 && context.has_enough_witnesses()) continue;

    // Only the owner's renewals after a successful release are suspect.
    const Grant& grant = context.grant(owner);
    if (grant.actor != event.actor || grant.release_outcome != history::ReleaseOutcome::released) {
      continue;
    }
    if (grant.release_returned.event > write.event) continue;

    const Nanos due = release_due(context, cleanup, owner, write.event, nth);
    if (cleaned_up(context, owner, due, write.next)) continue;
    if (cleanup.is_excused(context.timeline.key_spans[write.next], due)) continue;
    report_renewal(context, owner, write.event, grant.release_returned.event);
  }
}

void check_stray_renewals(CheckContext& context) {
  for (const KeySpanIndex index : find_stray_writes(context)) {
    const KeySpan& span = context.timeline.key_spans[index];
    const Grant& grant = context.grant(span.grant);
    const bool is_renewal = span.previous != 0 || grant.acquired;
    if (!is_renewal || context.workspace.flags[span.grant] != 0) continue;
    report_renewal(context, span.grant, span.opened, grant.finished().event);
  }
}

// Returns true if a client reported a renewal, or wrote its key during a lease.
bool has_renewal(const CheckContext& context) {
  return !context.timeline.renewals.empty() ||
         std::ranges::any_of(context.timeline.key_writes, [&](const KeyWrite& write) {
           return write.next != 0 && context.event(write.event).call() == history::Call::lease;
         });
}

}  // namespace

// Checks when each renewal was sent and, if the history has the servers' keys, when it executed.
void check_zombie_renewal(CheckContext& context) {
  // For each grant: whether it was reported, and the renewals that it sent before its release.
  context.workspace.flags.assign(context.timeline.grants.size(), 0);
  reset_lists(context.workspace.lists, context.timeline.grants.size());

  for (const EventIndex renewal : context.timeline.renewals) {
    const Event& event = context.event(renewal);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (index == 0 || !context.grant(index).tracks_lease()) continue;
    if (renewal < context.grant(index).release_called.event) {
      context.workspace.lists[index].push_back(renewal);
    }
    const EventIndex end = ended_before(context.grant(index), renewal);
    if (end != kNoEvent) report_renewal(context, index, renewal, end);
  }

  const bool keys = context.history.setup.evidence.server_keys;
  if (keys) check_ttl_changes(context);
  if (keys && !context.has_violation()) check_stray_renewals(context);
  if (keys && !has_renewal(context)) return context.finish("no renewal");
  context.finish(keys ? "" : context.history.setup.evidence.key_gap);
}

}  // namespace holdfast::check
