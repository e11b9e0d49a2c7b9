#include "tests/lockcore/random/cleanup_rules.h"

#include "tests/lockcore/random/cleanup.h"

namespace holdfast::check {
namespace {

// Checks the lock core's cleanup: finds the time `from` by which the owner should have removed the
// key, and reports the key if it lasted longer.
void check_leftover(CheckContext& context, Cleanup& cleanup, const KeySpan& span) {
  const Grant& grant = context.grant(span.grant);

  // The owner is done with the key when its acquire fails or it calls release.
  const bool failed = grant.returned.happened() && !grant.acquired;
  const Moment end = failed ? grant.returned : grant.release_called;
  const Nanos grace = context.lock(span.lock).request_timeout + context.history.setup.slack;
  if (!end.happened() || span.to <= end.at + grace) return;
  const bool removed = span.closed != kNoEvent &&
                       context.event(span.closed).kind == Kind::key_deleted &&
                       context.event(span.closed).actor == span.setter;
  if (removed) return;  // The owner deleted the key, although late.

  // The timeout starts when the cleanup was sent or, if it never was, when the release was due to
  // end.
  const Nanos kept_until = failed ? 0 : grant.returned.at + context.lock(span.lock).min_hold;
  Nanos from = std::max({span.from, end.at, kept_until});
  // A release_sent event before the release call is the cleanup of an earlier attempt.
  const bool sent = failed ? grant.release_sent.happened() : end.before(grant.release_sent);
  if (sent) {
    from = std::max(from, grant.release_sent.at);
  } else if (!failed) {
    from =
        std::max(from, context.timeline.client_deadline(grant.actor, end.at, grant.release_bound));
  }
  if (from >= span.to) return;
  from = std::max(from, cleanup.last_command(span).at);

  // Add the timeout. Once the only node has executed the release and replied, its reachability no
  // longer matters.
  const bool confirmed = grant.release_outcome == history::ReleaseOutcome::released &&
                         context.lock(span.lock).nodes.size() == 1 &&
                         span.opened < grant.release_returned.event &&
                         grant.release_sent.before(cleanup.last_command(span));
  from = confirmed ? std::max(from, grant.release_returned.at) + grace
                   : cleanup.execution_deadline(grant, span.node, {from, span.to});

  if (from >= span.to || cleanup.is_excused(span, from)) return;
  Finding& finding = context.add_violation(span.grant, 0);
  finding.node = span.node;
  finding.first = {span.from, span.to};
  finding.overlap = {from, span.to};
  add_event(finding, end.event);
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

    // Only the owner's renewals after a successful release are suspect.
    const Grant& grant = context.grant(owner);
    if (grant.actor != event.actor || grant.release_outcome != history::ReleaseOutcome::released) {
      continue;
    }
    if (grant.release_returned.event > write.event) continue;

    const Nanos due = release_due(context, cleanup, owner, write.event, nth);
    if (cleaned_up(context, owner, due, write.next)) continue;
    if (cleanup.is_excused(context.timeline.key_spans[write.next], due)) continue;
    Finding& finding = context.add_violation(owner, 0);
    finding.overlap = {event.at, event.at};
    add_event(finding, write.event);
  }
}

}  // namespace

void check_prompt_cleanup(CheckContext& context) {
  Cleanup cleanup(context);
  for (const KeySpan& span : context.timeline.key_spans) {
    if (span.visible && span.grant != 0 && span.deadline != kNoTtl)
      check_leftover(context, cleanup, span);
  }
  context.finish("");
}

void check_late_renewals(CheckContext& context) {
  // For each grant, the renewals that it sent before its release.
  reset_lists(context.workspace.lists, context.timeline.grants.size());
  for (const EventIndex renewal : context.timeline.renewals) {
    const Event& event = context.event(renewal);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (renewal < context.grant(index).release_called.event)
      context.workspace.lists[index].push_back(renewal);
  }
  check_ttl_changes(context);
  context.finish("");
}

}  // namespace holdfast::check
