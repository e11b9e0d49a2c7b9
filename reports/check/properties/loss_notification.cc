// loss-notification: a holder learns that it has lost the lock. backing.h defines "backed".
//
// 1. A holder that has lost its key on every node does not silently get it back from a write that
//    it sent during its lease. It has 250 undisturbed ms to report the loss, but none
//    once the renewal has returned success. A nested acquire may create the key, because it cannot
//    tell that from a first acquire.
// 2. If the lock can signal a loss, a validity window ends before the holder has run unbacked for
//    one TTL plus 250 ms. Pauses do not count, and time follows the holder's clock if that is slow.
//    With replicas, the time starts when no node has the key, because a deposed master still
//    accepts renewals.
// 3. A held() call that starts after the validity window has ended returns false. A lock that
//    assumes ownership until release claims nothing unless the application asks. If it does ask,
//    held() must not return true once all of the grant's keys are gone and a TTL has passed since
//    then, or since the last renewal. A library whose clock has been slow cannot know that.
// 4. If the window of the lock core ends by timeout, the owner is notified 1 ms plus Setup::slack
//    after all threads of its process are running. That is not required if the owner releases the
//    lock or crashes, or the run ends, before then.
//
// The contract adds what needs no keys: see check_honesty() in contract.cc.
//
// Not checked if no lease was lost and nobody called held() after a validity window had ended.
#include <algorithm>

#include "reports/check/context.h"
#include "reports/check/index/backing.h"

namespace holdfast::check {
namespace {

using history::Claim;

bool had_slow_clock(const CheckContext& context, ActorId client, Nanos until) {
  return std::ranges::any_of(context.timeline.disruptions, [&](EventIndex index) {
    const Event& event = context.event(index);
    return event.is(Kind::clock_rate) && event.actor == client && event.at <= until &&
           event.drift_ppm() < 0;
  });
}

// Returns the instant after which the held() call that returned `result` must be false, if there is
// one. `requested` says whether the application relies on that result.
Moment lease_end(const CheckContext& context, const Grant& grant, const Event& result,
                 bool requested) {
  if (!grant.acquired || !grant.window_known) return {};
  if (grant.claim != Claim::until_lost && grant.records_requests) {
    return {grant.window.end, grant.window_end};
  }

  // This lock does not track its lease. A true result is wrong only if the application asked after
  // the declared lease had elapsed, and after the grant's last key had disappeared.
  const KeySpan& key = context.timeline.key_spans[grant.last_key];
  const bool elapsed = result.called_at() > std::min(grant.confirmed_at(), key.to) + grant.lease;
  if (!requested || !elapsed || !context.history.setup.evidence.server_keys) return {};
  // A driver does not report its renewals, so take the last one from the key on the server. Allow
  // one request timeout for the reply to that renewal.
  const Nanos due = key.from + grant.lease + context.lock(grant.lock).request_timeout;
  if (grant.records_requests) return {key.to, key.closed};
  if (result.called_at() <= due || had_slow_clock(context, grant.actor, result.at)) return {};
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

    Finding& finding = context.add_violation(outer, 0);
    finding.first = {grant.window.begin, end.at};
    finding.overlap = {event.called_at(), event.at};
    add_event(finding, end.event);
    add_event(finding, index);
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

  // No notification is owed if the lock sends none, or if the run or the grant was over by `due`.
  if (grant.claim != Claim::handle || due >= context.timeline.end) return false;
  if (grant.release_called.happened() && grant.release_called.at <= due) return false;
  if (grant.crashed.happened() && grant.crashed.at <= due) return false;

  Finding& finding = context.add_violation(index, 0);
  finding.first = grant.window;
  finding.overlap = {runs, grant.lost.happened() ? grant.lost.at : context.timeline.end};
  add_event(finding, grant.window_end);
  add_event(finding, grant.lost.event);
  return true;
}

// Returns the time for which the application has had no word that its lock is gone.
Interval unaware_period(const Grant& grant) {
  Nanos end = std::min(grant.section.end, grant.time_of(grant.release_called, INT64_MAX));
  if (grant.lost.happened()) end = std::min(end, grant.lost.at);
  if (grant.denied.happened()) end = std::min(end, grant.denied.at);
  return {grant.returned.at, end};
}

// Returns true if the gap ends with a violation of rule 1.
bool is_silently_recreated(CheckContext& context, const Unbacked& gap) {
  if (!gap.lost_all || !gap.until.happened()) return false;
  const Event& write = context.event(gap.until.event);
  if (!write.is(Kind::key_set) || write.call() != history::Call::lease) return false;

  const Grant& grant = context.grant(gap.grant);
  const std::optional<Renewal> renewal = context.timeline.renewal_at(grant, write.sent_at());
  if (renewal && renewal->succeeded && renewal->returned.at >= write.at) return true;

  // A command that was sent as the acquire returned is one of its attempts.
  if (write.sent_at() <= grant.returned.at) return false;
  const Nanos due = write.at + kBackgroundGrace + context.history.setup.slack;
  return due < unaware_period(grant).end &&
         context.has(contract::kUnhindered, grant, {write.at, due});
}

// Returns the time by which rule 2 requires the holder's validity window to end.
Nanos report_due(const CheckContext& context, const Unbacked& gap) {
  const Grant& grant = context.grant(gap.grant);
  const history::Setup& setup = context.history.setup;
  Nanos from = gap.since.at;
  if (std::ranges::any_of(setup.nodes, [](const auto& node) { return node.replica_of != 0; })) {
    from = std::max(from, context.timeline.key_spans[grant.last_key].to);
  }
  return context.timeline.client_deadline(grant.actor, from,
                                          grant.lease + kBackgroundGrace + setup.slack);
}

// Checks rules 1 and 2 for one gap. Returns true if the holder's lock can signal a loss.
bool check_gap(CheckContext& context, const Unbacked& gap) {
  const Grant& grant = context.grant(gap.grant);
  const bool must_report =
      grant.window_known && context.history.setup.claims_of(grant.actor).signals_loss;
  const Nanos unaware_until = std::min(gap.until.at, grant.window.end);

  const bool recreated = is_silently_recreated(context, gap);
  const Nanos due = recreated ? gap.until.at : report_due(context, gap);
  const bool is_late = must_report && unaware_until > due;
  if (!recreated && !is_late) return must_report;

  Finding& finding = context.add_violation(gap.grant, 0);
  finding.first = {grant.returned.at, gap.since.at};
  finding.overlap = {due, recreated ? due : unaware_until};
  add_event(finding, gap.since.event);
  if (recreated) {
    finding.seen = Cause::renewal_recreates_key;
    add_event(finding, gap.until.event);
  }
  return must_report;
}

}  // namespace

void check_loss_notification(CheckContext& context) {
  bool any = check_held_calls(context);
  for (const GrantIndex index : context.timeline.acquired) {
    any = check_notification(context, index) || any;
  }

  const auto check = [&](const Unbacked& gap) { any = check_gap(context, gap) || any; };
  if (context.history.setup.evidence.server_keys) {
    find_unbacked(context, unaware_period, check);
  }
  context.finish(any ? "" : "no lease was lost");
}

}  // namespace holdfast::check
