// loss-notification: a held() call that starts after the validity window has ended returns false.
// If the window ends by timeout, the owner is notified as soon as its process runs.
//
// The notification is due 1 ms plus Setup::slack after all threads of the process are running. It
// is not required if the owner releases the lock or crashes, or the run ends, before then.
//
// Not checked for protocol files, or if no lease was lost and no held() call came after a window.
#include "reports/check/context.h"

namespace holdfast::check {
namespace {

using history::Belief;

constexpr Nanos kNotificationDelay = 1'000'000;

bool is_checkable(const CheckContext& context, const Grant& grant) {
  return grant.acquired && grant.window_known && context.lock(grant.lock).belief == Belief::handle;
}

// Checks held() calls that started after their validity window. Returns true if there were any.
bool check_held_calls(CheckContext& context) {
  bool asked = false;
  for (const EventIndex index : context.timeline.held_results) {
    const Event& event = context.event(index);
    const GrantIndex found = context.timeline.find(event.actor, event.grant);
    if (found == 0) continue;
    const Grant& grant = context.grant(context.grant(found).outer);
    if (!is_checkable(context, grant) || grant.window_end == kNoEvent) continue;
    if (event.called_at() <= grant.window.end + context.history.setup.slack) continue;
    asked = true;
    if (!event.held()) continue;
    Witness& witness = context.add_violation(context.grant(found).outer, 0);
    witness.first = grant.window;
    witness.overlap = {event.called_at(), event.at};
    add_event(witness, grant.window_end);
    add_event(witness, index);
  }
  return asked;
}

// Checks that the owner was notified in time. Returns true if a notification was sent or due.
bool check_notification(CheckContext& context, GrantIndex index) {
  const Grant& grant = context.grant(index);
  if (!is_checkable(context, grant) || grant.window_end == kNoEvent) return false;
  const Event& end = context.event(grant.window_end);
  if (end.kind == Kind::loss_notified) return end.loss_reason() != history::LossReason::released;
  if (end.kind != Kind::valid_until_reached) return false;
  const Nanos grace_period = kNotificationDelay + context.history.setup.slack;
  const Nanos runs = context.timeline.running_from(grant.actor, grant.window.end, grace_period);
  const Nanos due = runs + grace_period;
  if (grant.lost.happened() && grant.lost.at <= due) return true;
  if (due >= context.timeline.end) return false;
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
  for (const GrantIndex index : context.timeline.acquired)
    any = check_notification(context, index) || any;
  context.finish(any ? "" : "no lease was lost");
}

}  // namespace holdfast::check
