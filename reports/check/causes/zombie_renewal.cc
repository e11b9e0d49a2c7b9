// Finds zombie-renewal. The rule is that a lock does not renew a lease that is over.
//
// No stray write (see stray_writes.h) prolongs a key, or recreates the key of a successful acquire.
// One that creates a key after a failed acquire is a late attempt, and counts only as a
// `key-left-behind`.
//
// The lock core reports its renewals, and must meet a stricter rule under every fault: it sends
// none after it has called release, been notified of the loss or crashed.
//
// Not checked if no client renewed a lease, or without the servers' keys.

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
  Finding& finding = context.add_violation(index, 0);
  finding.node = event.node;
  finding.first = context.grant(index).window;
  finding.overlap = {event.at, event.at};
  add_event(finding, end);
  add_event(finding, renewal);
  context.workspace.flags[index] = 1;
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

}  // namespace

// Checks when each renewal was sent and, if the history has the servers' keys, when it executed.
void check_zombie_renewal(CheckContext& context) {
  // For each grant: whether it was reported.
  context.workspace.flags.assign(context.timeline.grants.size(), 0);

  for (const EventIndex renewal : context.timeline.renewals) {
    const Event& event = context.event(renewal);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (index == 0 || !context.grant(index).tracks_lease()) continue;
    const EventIndex end = ended_before(context.grant(index), renewal);
    if (end != kNoEvent) report_renewal(context, index, renewal, end);
  }

  const history::Evidence& evidence = context.history.setup.evidence;
  if (!evidence.server_keys) return context.finish(evidence.key_gap);
  if (!context.has_violation()) check_stray_renewals(context);
  const bool has_renewal = !context.timeline.renewals.empty() || has_write_during_lease(context);
  context.finish(has_renewal ? "" : "no renewal");
}

}  // namespace holdfast::check
