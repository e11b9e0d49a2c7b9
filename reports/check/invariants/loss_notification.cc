// loss-notification: a held() call that starts after the validity window has ended returns false.
// If the window ends by timeout, the owner is notified as soon as its process runs.
//
// The notification is due 1 ms plus Setup::slack after all threads of the process are running. It
// is not required if the owner releases the lock or crashes, or the run ends, before then.
//
// Only a lease that reports its own loss (Belief::handle) owes a notification. A lock that assumes
// ownership until release claims nothing unless the application asks. If it does ask, held() must
// not return true once the declared lease has elapsed and all of the grant's keys are gone.
//
// Not checked if no lease was lost and no held() call came after a window.
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

using history::Belief;

constexpr Nanos kNotificationDelay = 1'000'000;

// Returns the instant after which the held() call that returned `result` must be false, if there is
// one. `requested` says whether the application relies on that result.
Moment lease_end(const CheckContext& context, const Grant& grant, const Event& result,
                 bool requested) {
  if (!grant.acquired || !grant.window_known) return {};
  if (grant.belief != Belief::until_release && grant.records_requests) {
    return {grant.window.end, grant.window_end};
  }

  // This lock does not track its lease. It is wrong only if the application asked after the
  // declared lease had elapsed, and then from when the grant's last key disappeared.
  const bool elapsed = result.called_at() > grant.confirmed_at() + grant.lease;
  if (!requested || !elapsed || !context.history.setup.evidence.server_keys) return {};
  const KeySpan& key = context.timeline.key_spans[grant.last_key];
  // Only the server shows when a driver's library last renewed. Its reply needed time to arrive.
  const Nanos due = key.from + grant.lease + context.lock(grant.lock).request_timeout;
  if (!grant.records_requests && result.called_at() <= due) return {};
  return {key.to, key.closed};
}

// Checks held() calls that started after their validity window. Returns true if there were any.
bool check_held_calls(CheckContext& context) {
  bool asked = false;
  auto& requested = context.workspace.flags;  // For the current call of each actor.
  requested.assign(context.history.actors.size(), 0);

  for (const EventIndex index : context.timeline.held_calls) {
    const Event& event = context.event(index);
    if (event.is(Kind::held_called)) {
      requested[event.actor] = event.requested() ? 1 : 0;
      continue;
    }

    // The call returned. It matters only if it began after the end of the lease.
    const GrantIndex outer = context.grant(context.timeline.find(event.actor, event.grant)).outer;
    const Grant& grant = context.grant(outer);
    const Moment end = lease_end(context, grant, event, requested[event.actor] != 0);
    if (!end.happened() || event.called_at() <= end.at + context.history.setup.slack) continue;
    asked = true;
    if (!event.held()) continue;

    Witness& witness = context.add_violation(outer, 0);
    witness.first = {grant.window.begin, end.at};
    witness.overlap = {event.called_at(), event.at};
    add_event(witness, end.event);
    add_event(witness, index);
  }
  return asked;
}

// Checks that the owner was notified in time. Returns true if a notification was sent or due.
bool check_notification(CheckContext& context, GrantIndex index) {
  const Grant& grant = context.grant(index);
  if (!grant.window_known || grant.window_end == kNoEvent) return false;
  const Event& end = context.event(grant.window_end);
  if (end.kind == Kind::loss_notified) return end.loss_reason() != history::LossReason::released;
  if (end.kind != Kind::valid_until_reached) return false;

  // The window ended by timeout. The notification is due as soon as the process runs.
  const Nanos grace_period = kNotificationDelay + context.history.setup.slack;
  const Nanos runs = context.timeline.running_from(grant.actor, grant.window.end, grace_period);
  const Nanos due = runs + grace_period;
  if (grant.lost.happened() && grant.lost.at <= due) return true;

  // None is owed if the lock does not notify, or if the run or the grant was over by then.
  if (grant.belief != Belief::handle || due >= context.timeline.end) return false;
  if (grant.release_called.happened() && grant.release_called.at <= due) return false;
  if (grant.crashed.happened() && grant.crashed.at <= due) return false;

  Witness& witness = context.add_violation(index, 0);
  witness.first = grant.window;
  witness.overlap = {runs, grant.lost.happened() ? grant.lost.at : context.timeline.end};
  add_event(witness, grant.window_end);
  add_event(witness, grant.lost.event);
  return true;
}

}  // namespace

void check_loss_notification(CheckContext& context) {
  bool any = check_held_calls(context);
  for (const GrantIndex index : context.timeline.acquired) {
    any = check_notification(context, index) || any;
  }
  context.finish(any ? "" : "no lease was lost");
}

}  // namespace holdfast::check
