#include "scenarios/src/clients/protocol_lease.h"

#include <algorithm>
#include <utility>

namespace holdfast::clients {

ProtocolLease::ProtocolLease(std::shared_ptr<ProtocolContext> context, ProtocolArgs args,
                             std::uint64_t acquisition, Instant sent, Duration min_hold)
    : context_(std::move(context)),
      args_(std::move(args)),
      acquisition_(acquisition),
      ended_(context_->env),
      earliest_release_(context_->env.now() + min_hold) {
  update_validity(sent, false);
}

void ProtocolLease::update_validity(Instant sent, bool renewal) {
  const model::Protocol& protocol = context_->protocol;
  if (protocol.has_deadline()) {
    const Instant start = protocol.claim == history::Claim::deadline ? sent : context_->env.now();
    valid_until_ = start + args_.lease;
    if (!renewal) emit(LockEvent::Kind::acquired);
  }
  if (renewal) emit(LockEvent::Kind::renewed);
}

void ProtocolLease::reenter(Instant sent) {
  ++depth_;
  if (held()) update_validity(sent, true);
}

LockEvent ProtocolLease::event(LockEvent::Kind kind) const {
  LockEvent event{kind, acquisition_, context_->env.now(), args_.key};
  event.token = args_.token;
  event.valid_until = valid_until_;
  if (loss_) event.loss_reason = *loss_;
  return event;
}

void ProtocolLease::emit(LockEvent::Kind kind) const { context_->observer.on_event(event(kind)); }

void ProtocolLease::end(LossReason reason) {
  if (loss_) return;
  loss_ = reason;
  if (context_->client.abort_on_loss && reason != LossReason::released) emit(LockEvent::Kind::lost);
  lost_.request_stop();
  ended_.notify();
}

bool ProtocolLease::held() {
  if (context_->env.now() >= valid_until_) end(LossReason::expired);
  return !loss_;
}

Task<bool> ProtocolLease::wait_lost_until(Instant until) {
  while (held() && context_->env.now() < until) {
    const Instant wake_at = std::min(until, valid_until_);
    co_await Wait(ended_, wake_at);
  }
  co_return !held();
}

// Runs the renew steps once. A refusal ends the lease only if the client aborts on loss.
Task<StepStatus> ProtocolLease::renew(ThreadRole thread) {
  const Instant sent = context_->env.now();
  emit(LockEvent::Kind::renewal_sent);
  ProtocolArgs args = args_;
  args.thread = thread;
  const auto& steps = args.reads ? context_->protocol.read_renew : context_->protocol.renew;
  const StepResult result = co_await run_steps(context_, steps, args);

  if (result.status == StepStatus::done) {
    if (held()) update_validity(sent, true);
  } else if (depth_ > 0) {
    LockEvent failed = event(LockEvent::Kind::renewal_failed);
    failed.text = result.error;
    context_->observer.on_event(failed);
    const bool aborts = result.status == StepStatus::refused && context_->client.abort_on_loss;
    if (aborts && held()) end(LossReason::quorum_lost);
  }
  co_return result.status;
}

Task<bool> ProtocolLease::extend() {
  if (!should_renew()) co_return false;
  const StepStatus status = co_await renew(ThreadRole::caller);
  const bool extended = status == StepStatus::done && held();
  co_return extended;
}

// Releases one level. The outermost release ends the lease, waits for min_hold and reports events.
Task<ReleaseOutcome> ProtocolLease::release() {
  Env& env = context_->env;
  const auto& steps = args_.reads ? context_->protocol.read_release : context_->protocol.release;
  if (--depth_ > 0) {  // The server counts the levels, so an inner release is also sent.
    const StepResult inner = co_await run_steps(context_, steps, args_);
    co_return inner.status == StepStatus::done ? ReleaseOutcome::released : ReleaseOutcome::unknown;
  }

  emit(LockEvent::Kind::release_called);
  end(LossReason::released);
  if (env.now() < earliest_release_) {
    co_await Sleep(env, earliest_release_);
  }

  co_await HitFailpoint(env, Failpoint::before_release);
  emit(LockEvent::Kind::release_sent);
  const StepResult result = co_await run_steps(context_, steps, args_);

  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  if (result.status == StepStatus::done) outcome = ReleaseOutcome::released;
  if (result.status == StepStatus::refused) {
    outcome =
        env.now() < valid_until_ ? ReleaseOutcome::not_owner : ReleaseOutcome::already_expired;
  }

  co_await HitFailpoint(env, Failpoint::released);
  LockEvent released = event(LockEvent::Kind::released);
  released.release_outcome = outcome;
  released.text = result.error;
  context_->observer.on_event(released);
  co_return outcome;
}

bool ProtocolLease::should_renew() { return context_->client.abort_on_loss ? held() : depth_ > 0; }

// Renews at each interval until the lease ends, a renewal is refused, or an error is fatal.
Task<void> ProtocolLease::keep_renewing(std::shared_ptr<ProtocolLease> lease) {
  ProtocolContext& context = *lease->context_;
  while (lease->should_renew()) {
    // The lease may end during each suspension, so check again after it.
    co_await Sleep(context.env, context.env.now() + context.protocol.every);
    if (!lease->should_renew()) break;
    co_await HitFailpoint(context.env, Failpoint::before_renew);
    if (!lease->should_renew()) break;

    const StepStatus status = co_await lease->renew(ThreadRole::watchdog);
    if (status == StepStatus::done && lease->should_renew()) {
      co_await HitFailpoint(context.env, Failpoint::renewed);
    } else if (status == StepStatus::refused || !context.protocol.renew_after_error) {
      break;
    }
  }
}

}  // namespace holdfast::clients
