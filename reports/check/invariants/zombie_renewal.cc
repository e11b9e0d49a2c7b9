// zombie-renewal: a client sends no renewal after it has called release, been notified of the loss
// or crashed. In addition, no renewal changes a key after release has returned `released`.
//
// A renewal that was sent in time may execute late, for example on a paused node. That is allowed
// if the client's release then deletes the key, or if the key disappears or the run ends while the
// release may still be in flight. It is also allowed if the client could not clean up (cleanup.h).
//
// Not checked if no renewal was sent. Without key events, only late sending can be detected.
#include "reports/check/cleanup.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Returns the event that ended the grant before `event`, or kNoEvent.
EventIndex ended_before(const Grant& grant, EventIndex event) {
  for (const Moment& end : {grant.release_called, grant.lost, grant.crashed}) {
    if (end.happened() && end.event < event) return end.event;
  }
  return kNoEvent;
}

void report_renewal(CheckContext& context, GrantIndex index, EventIndex renewal, EventIndex end) {
  const Event& event = context.event(renewal);
  Witness& witness = context.add_violation(index, 0);
  witness.node = event.node;
  witness.first = context.grant(index).window;
  witness.overlap = {event.at, event.at};
  add_event(witness, end);
  add_event(witness, renewal);
}

// Returns the span that replaced this one after a change of TTL or value. It must exist.
KeySpanIndex next_span(const std::vector<KeySpan>& key_spans, KeySpanIndex index) {
  const EventIndex change = key_spans[index].closed;
  do {
    ++index;
    HOLDFAST_CHECK(index < key_spans.size());
  } while (key_spans[index].opened != change);
  return index;
}

// Counts the TTL changes of the grant's key on one node, up to and including `change`.
std::size_t changes_until(const CheckContext& context, GrantIndex owner, EventIndex change) {
  const NodeId node = context.event(change).node;
  std::size_t count = 0;
  for (const KeyWrite& write : context.timeline.key_writes) {
    const Event& event = context.event(write.event);
    const bool alike = event.kind == Kind::key_ttl_changed && event.node == node;
    if (alike && write.event <= change &&
        context.timeline.key_spans[write.previous].grant == owner) {
      ++count;
    }
  }
  return count;
}

// Returns the time by which the release that follows a late renewal must have executed. The release
// may be delayed as much as the renewal was. Nodes execute renewals in order, so the nth TTL change
// comes from the nth renewal or a later one.
Nanos release_due(const CheckContext& context, GrantIndex owner, EventIndex change) {
  const Grant& grant = context.grant(owner);
  const Nanos changed = context.event(change).at;
  Nanos renewed = changed;
  std::size_t earlier = changes_until(context, owner, change);
  for (const EventIndex renewal : context.timeline.renewals) {
    const Event& event = context.event(renewal);
    const bool ours = event.actor == grant.actor && event.grant == grant.id;
    if (!ours || renewal >= grant.release_called.event) continue;
    renewed = event.at;
    if (--earlier == 0) break;
  }
  const Interval rest{grant.release_called.at + (changed - renewed), context.timeline.end};
  return execution_deadline(context, grant, context.event(change).node, rest);
}

// Returns true if the owner deleted the key or the key was gone by `due`.
bool cleaned_up(const CheckContext& context, GrantIndex owner, Nanos due, KeySpanIndex index) {
  const auto& key_spans = context.timeline.key_spans;
  const ActorId setter = key_spans[index].setter;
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

void check_ttl_changes(CheckContext& context) {
  for (const KeyWrite& write : context.timeline.key_writes) {
    const Event& event = context.event(write.event);
    const GrantIndex owner = context.timeline.key_spans[write.previous].grant;
    if (event.kind != Kind::key_ttl_changed || owner == 0) continue;
    const Grant& grant = context.grant(owner);
    if (grant.actor != event.actor || grant.release_outcome != history::ReleaseOutcome::released)
      continue;
    if (grant.release_returned.event > write.event) continue;
    const Nanos due = release_due(context, owner, write.event);
    if (cleaned_up(context, owner, due, write.next)) continue;
    if (is_cleanup_excused(context, grant, event.node, due)) continue;
    report_renewal(context, owner, write.event, grant.release_returned.event);
  }
}

}  // namespace

void check_zombie_renewal(CheckContext& context) {
  for (const EventIndex renewal : context.timeline.renewals) {
    const Event& event = context.event(renewal);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (index == 0) continue;
    const EventIndex end = ended_before(context.grant(index), renewal);
    if (end != kNoEvent) report_renewal(context, index, renewal, end);
  }
  const bool keys = context.history.setup.evidence.server_keys;
  if (keys) check_ttl_changes(context);
  if (context.timeline.renewals.empty()) return context.finish("no renewal");
  context.finish(keys ? "" : "no record of the servers' keys");
}

}  // namespace holdfast::check
