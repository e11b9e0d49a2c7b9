// leak: no lock key remains after its owner is done with it.
//
// 1. After a failed acquire or a release, the grant's key disappears from each node within one
//    request timeout. The timeout starts when the release has been sent, the node is reachable and
//    the grant's last command has executed there. A release that is not sent at once may use the
//    call's whole time bound. If the client could not clean up (see cleanup.h), the key may stay
//    until it expires. A released key may also stay until LockSetup::min_hold has passed.
// 2. No lock key lacks a TTL for longer than one request timeout while its owner has no call in
//    progress. This also applies if the owner has crashed or cannot reach the node, because nothing
//    else would free the lock. Time does not count while the node is down.
// 3. No client gives its key a TTL that exceeds the declared lease by more than one request
//    timeout, unless it corrects the TTL before the acquire returns.
//
// Keys on replicas, keys with an unknown owner and fencing counters are ignored.
//
// Not checked if no grant with a key has ended, or if such a key is unexpired when the run ends.
#include <algorithm>

#include "reports/check/cleanup.h"
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Reports that the key existed during `leaked`, although its owner was done with it at event `end`.
Witness& report_leak(CheckContext& context, const KeySpan& span, Interval leaked, EventIndex end) {
  const Grant& grant = context.grant(span.grant);
  Witness& witness = context.add_violation();
  witness.resource = context.lock(span.lock).resource;
  witness.node = span.node;
  witness.first_actor = grant.actor;
  witness.first_grant = grant.id;
  witness.first = {span.from, span.to};
  witness.overlap = leaked;
  add_event(witness, span.opened);
  add_event(witness, end);
  add_event(witness, span.closed);
  return witness;
}

Nanos grace_period(const CheckContext& context, LockIndex lock) {
  return context.lock(lock).request_timeout + context.history.setup.slack;
}

// Tracks whether the run lasted long enough to see leftover keys disappear.
struct Leftovers {
  bool any = false;        // At least one key disappeared during the run.
  Nanos beyond = 0;        // The longest remaining TTL among keys that outlast the run.
  bool unbounded = false;  // A key without a known expiry time outlasts the run.

  // Adds a key that its owner stopped needing at `over`.
  void add(const CheckContext& context, const KeySpan& span, Moment over) {
    if (!over.happened()) return;
    const Nanos due = span.deadline;
    if (span.closed != kNoEvent || (due >= 0 && due <= context.timeline.end)) {
      any = true;
    } else if (due < 0) {
      unbounded = true;
    } else {
      beyond = std::max(beyond, due - over.at);
    }
  }
  std::string reason() const {
    if (unbounded) return "a key with an unknown expiry time outlasted the run";
    if (beyond > 0) {
      return "the time bound of " + format_seconds(beyond) + " extends past the end of the run";
    }
    return any ? "" : "every lock key was still in use at the end";
  }
};

// Checks rule 1 for a driver, which does not report whether it sent a cleanup. That is possible
// only if nothing has disturbed the run since the client's last command executed on the node.
void check_driver_leftover(CheckContext& context, Cleanup& cleanup, const KeySpan& span,
                           Leftovers& leftovers) {
  const Grant& grant = context.grant(span.grant);
  const Moment end = grant.acquired ? grant.release_returned : grant.returned;
  const Moment last = cleanup.last_command(span);
  if (!end.happened() || !last.happened() || last.at < span.from) return;
  const auto later = context.timeline.disruptions_from(last.event);
  if (!later.empty() && later.front() < span.closed) return;

  leftovers.add(context, span, end);
  const bool release_failed =
      grant.acquired && grant.release_outcome != history::ReleaseOutcome::released;
  if (release_failed && context.timeline.had_disruption) return;

  // The key is a leak if it outlasted its deadline and the owner never deleted it.
  const Nanos from =
      cleanup.execution_deadline(grant, span.node, {std::max(end.at, last.at), span.to});
  const bool removed = span.closed != kNoEvent && context.event(span.closed).actor == grant.actor;
  if (from < span.to && !removed && !cleanup.is_excused(span, from)) {
    report_leak(context, span, {from, span.to}, end.event);
  }
}

// Checks rule 1: finds the time `from` by which the owner should have removed the key, and reports
// the key if it lasted longer.
void check_leftover(CheckContext& context, Cleanup& cleanup, const KeySpan& span,
                    Leftovers& leftovers) {
  const Grant& grant = context.grant(span.grant);
  if (!grant.records_requests) return check_driver_leftover(context, cleanup, span, leftovers);

  // The owner is done with the key when its acquire fails or it calls release.
  const bool failed = grant.returned.happened() && !grant.acquired;
  const Moment end = failed ? grant.returned : grant.release_called;
  const Nanos grace = grace_period(context, span.lock);
  leftovers.add(context, span, end.happened() ? end : grant.crashed);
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
  report_leak(context, span, {from, span.to}, end.event);
}

// Returns when the key was removed or its node crashed.
Nanos held_until(const CheckContext& context, const KeySpan& span) {
  for (const EventIndex index : context.timeline.disruptions_from(span.opened)) {
    const Event& event = context.event(index);
    if (event.at >= span.to) break;
    if (event.kind == Kind::node_crashed && event.node == span.node) return event.at;
  }
  return span.to;
}

// Checks rule 2 for one interval without a call in progress. Returns true on a violation.
bool check_idle_interval(CheckContext& context, const KeySpan& span, Moment since, Nanos until) {
  const Nanos to = std::min(held_until(context, span), until);
  // A successful acquire on a single node leaves no command in flight that a busy host could delay.
  const history::LockSetup& lock = context.lock(span.lock);
  const bool settled = context.grant(span.grant).acquired && lock.nodes.size() == 1;
  const Nanos from = std::max(span.from, since.at) +
                     (settled ? lock.request_timeout : grace_period(context, span.lock));
  if (from >= to) return false;
  report_leak(context, span, {from, to}, since.event);
  return true;
}

// Checks rule 3. Returns true on a violation.
bool check_long_ttl(CheckContext& context, const KeySpan& span) {
  const Grant& grant = context.grant(span.grant);
  constexpr Nanos kRounding = 1'000'000'000;  // Some libraries count whole seconds.
  if (!grant.records_requests && span.deadline - span.from <= grant.lease + kRounding) return false;
  if (!span.exceeds_lease || context.event(span.opened).actor != grant.actor) return false;

  // The owner may still correct the TTL until its acquire returns.
  const Moment idle = grant.returned.happened() ? grant.returned : grant.crashed;
  if (!idle.happened() || span.to <= std::max(span.from, idle.at)) return false;
  report_leak(context, span, {span.from, span.to}, kNoEvent).second = {span.from, span.deadline};
  return true;
}

// Checks rule 2 in the two periods without a call in progress: from the acquire to the release
// call, and after the release. Reports at most one violation.
void check_missing_ttl(CheckContext& context, const KeySpan& span, Leftovers& leftovers) {
  const Grant& grant = context.grant(span.grant);
  Moment idle = grant.returned.happened() ? grant.returned : grant.crashed;
  leftovers.add(context, span, idle);
  if (!idle.happened()) return;

  const bool releases = grant.release_called.happened();
  if (check_idle_interval(context, span, idle, releases ? grant.release_called.at : span.to)) {
    return;
  }
  if (!releases) return;
  idle = grant.release_returned.happened() ? grant.release_returned : grant.crashed;
  if (idle.happened()) check_idle_interval(context, span, idle, span.to);
}

}  // namespace

// Applies the rules to each span of a key that clients could see and whose owner is known.
void check_leak(CheckContext& context) {
  const auto& key_spans = context.timeline.key_spans;
  Cleanup cleanup(context);
  Leftovers leftovers;

  for (std::size_t i = 1; i < key_spans.size(); ++i) {
    if (!key_spans[i].visible || key_spans[i].grant == 0) continue;
    if (key_spans[i].deadline == kNoTtl) {
      check_missing_ttl(context, key_spans[i], leftovers);
    } else if (!check_long_ttl(context, key_spans[i])) {
      check_leftover(context, cleanup, key_spans[i], leftovers);
    }
  }
  context.finish(key_spans.size() > 1 ? leftovers.reason() : "no lock key");
}

}  // namespace holdfast::check
