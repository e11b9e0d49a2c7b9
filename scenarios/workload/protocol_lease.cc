#include "scenarios/workload/protocol_lease.h"

#include <utility>

namespace holdfast::workload {

using scenario::ValidityRule;

ProtocolLease::ProtocolLease(std::shared_ptr<ProtocolContext> context, ProtocolArgs args,
                             std::uint64_t acquisition, Instant sent)
    : context_(std::move(context)), args_(std::move(args)), acquisition_(acquisition) {
  update_validity(sent);
}

void ProtocolLease::update_validity(Instant sent) {
  if (!can_expire()) return;
  const bool from_send = context_->protocol.validity_rule == ValidityRule::ttl_from_send;
  valid_until_ = (from_send ? sent : context_->env.now()) + args_.lease;
}

bool ProtocolLease::can_expire() const {
  return context_->protocol.validity_rule != ValidityRule::until_release;
}

LockEvent ProtocolLease::event(LockEvent::Kind kind) const {
  LockEvent event{kind, acquisition_, context_->env.now(), args_.key};
  event.token = args_.token;
  event.valid_until = valid_until_;
  return event;
}

void ProtocolLease::emit(LockEvent::Kind kind) const { context_->observer.on_event(event(kind)); }

bool ProtocolLease::held() {
  if (released_) return false;
  if (can_expire() && context_->env.now() >= valid_until_) expired_ = true;
  return !expired_;
}

Task<bool> ProtocolLease::wait_lost_until(Instant until) {
  co_await Sleep(context_->env, until);
  co_return !held();
}

Task<StepResult> ProtocolLease::renew() {
  const Instant sent = context_->env.now();
  emit(LockEvent::Kind::renewal_sent);
  const StepResult end = co_await run_steps(context_, context_->protocol.renew, args_);
  if (end == StepResult::done && open()) {
    update_validity(sent);
    emit(LockEvent::Kind::renewed);
  }
  co_return end;
}

Task<bool> ProtocolLease::extend() {
  if (context_->protocol.renew.empty() || !held()) co_return false;
  const StepResult end = co_await renew();
  co_return end == StepResult::done&& held();
}

Task<ReleaseOutcome> ProtocolLease::release() {
  emit(LockEvent::Kind::release_called);
  released_ = true;
  co_await HitFailpoint(context_->env, Failpoint::before_release);
  emit(LockEvent::Kind::release_sent);
  const StepResult end = co_await run_steps(context_, context_->protocol.release, args_);
  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  if (end == StepResult::done) outcome = ReleaseOutcome::released;
  if (end == StepResult::refused) outcome = ReleaseOutcome::already_expired;
  co_await HitFailpoint(context_->env, Failpoint::released);
  LockEvent released = event(LockEvent::Kind::released);
  released.release_outcome = outcome;
  context_->observer.on_event(released);
  co_return outcome;
}

namespace {

Task<void> keep_renewing(std::shared_ptr<ProtocolLease> lease) {
  ProtocolContext& context = lease->context();
  while (lease->open()) {
    co_await Sleep(context.env, context.env.now() + context.protocol.every);
    if (!lease->open()) break;
    co_await HitFailpoint(context.env, Failpoint::before_renew);
    const StepResult end = co_await lease->renew();
    if (end == StepResult::refused) break;
    if (end != StepResult::done || !lease->open()) continue;
    co_await HitFailpoint(context.env, Failpoint::renewed);
  }
}

}  // namespace

void start_renewing(const std::shared_ptr<ProtocolLease>& lease) {
  const ProtocolContext& context = lease->context();
  if (context.protocol.renew.empty() || context.protocol.every <= Duration::zero()) return;
  lease->context().env.spawn(keep_renewing(lease), ThreadRole::watchdog);
}

}  // namespace holdfast::workload
