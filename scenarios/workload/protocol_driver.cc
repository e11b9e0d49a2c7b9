#include "scenarios/workload/protocol_driver.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "scenarios/workload/observer_bridge.h"
#include "scenarios/workload/protocol_lease.h"
#include "scenarios/workload/protocol_steps.h"

namespace holdfast::workload {

using scenario::Protocol;
using scenario::ProtocolClock;
using scenario::TokenKind;

namespace {

// Reads the clock that the protocol uses to measure elapsed time.
Duration clock_of(ProtocolContext& context) {
  if (context.protocol.clock == ProtocolClock::wall)
    return context.env.wall_now().time_since_epoch();
  return context.env.now().time_since_epoch();
}

std::string token_for_call(ProtocolContext& context) {
  switch (context.protocol.token) {
    case TokenKind::constant:
      return "1";
    case TokenKind::process:
      return context.process_token;
    default:
      return random_token(context.env);
  }
}

Duration retry_delay(Env& env, const LockOptions& options) {
  if (options.retry_jitter <= 0) return options.retry;
  std::array<std::byte, 4> bytes{};
  env.random(bytes);
  std::int64_t draw = 0;
  for (const auto byte : bytes) draw = draw * 256 + std::to_integer<std::int64_t>(byte);
  const auto span = static_cast<std::int64_t>(options.retry_jitter * 1000.0);
  const std::int64_t per_mille = 1000 - span + draw % (2 * span + 1);
  return options.retry * per_mille / 1000;
}

// Releases any keys that a failed attempt has set. Retries while there is no reply.
Task<void> clean_up(std::shared_ptr<ProtocolContext> context, ProtocolArgs args) {
  for (int i = 0; i < context->protocol.cleanup_tries; ++i) {
    const StepResult end = co_await run_steps(context, context->protocol.release, args);
    if (end != StepResult::unknown) co_return;
  }
}

struct Attempt {
  AcquireOutcome outcome = AcquireOutcome::taken;
  std::shared_ptr<ProtocolLease> lease = nullptr;
};

Task<Attempt> attempt(std::shared_ptr<ProtocolContext> context, ProtocolArgs args,
                      std::uint64_t acquisition) {
  const Instant sent = context->env.now();
  const Duration started = clock_of(*context);
  LockEvent event{LockEvent::Kind::attempt_sent, acquisition, sent, args.key};
  event.token = args.token;
  context->observer.on_event(event);
  const StepResult end = co_await run_steps(context, context->protocol.acquire, args);
  Attempt result;
  result.outcome = end == StepResult::unknown ? AcquireOutcome::unreachable : AcquireOutcome::taken;
  if (end != StepResult::done) co_return result;
  co_await HitFailpoint(context->env, Failpoint::quorum_counted);
  if (context->protocol.check_elapsed && clock_of(*context) - started >= args.lease) {
    result.outcome = AcquireOutcome::too_late;
    co_return result;
  }
  result.outcome = AcquireOutcome::acquired;
  result.lease = std::make_shared<ProtocolLease>(context, std::move(args), acquisition, sent);
  co_return result;
}

}  // namespace

ProtocolDriver::ProtocolDriver(Env& env, std::vector<Endpoint> nodes, const Protocol& protocol,
                               std::string process_token, Observer& observer)
    : context_(std::make_shared<ProtocolContext>(
          ProtocolContext{env, std::move(nodes), protocol, std::move(process_token), observer})) {}

bool ProtocolDriver::has_watchdog() const { return !context_->protocol.renew.empty(); }

RoundTrips ProtocolDriver::round_trips() const {
  const Protocol& protocol = context_->protocol;
  const std::size_t nodes = protocol.quorum && protocol.sequential ? context_->nodes.size() : 1;
  return {std::max(2, static_cast<int>(protocol.acquire.size() * nodes)),
          std::max(2, static_cast<int>(protocol.release.size() * nodes))};
}

Task<AcquireResult> ProtocolDriver::acquire(std::string key, LockOptions options) {
  const auto context = context_;
  Env& env = context->env;
  const std::uint64_t acquisition = ++context->acquisitions;
  ProtocolArgs args{key, {}, context->protocol.lease, request_timeout(options)};
  if (args.lease == Duration::zero()) args.lease = options.ttl;
  context->observer.on_event({LockEvent::Kind::acquire_called, acquisition, env.now(), key});
  const Duration give_up = clock_of(*context) + options.wait;
  AcquireResult result;
  for (;;) {
    const bool keep = context->protocol.token == TokenKind::per_call && !args.token.empty();
    if (!keep) args.token = token_for_call(*context);
    Attempt latest = co_await attempt(context, args, acquisition);
    result.outcome = latest.outcome;
    if (latest.lease) {
      if (latest.lease->can_expire()) latest.lease->emit(LockEvent::Kind::acquired);
      start_renewing(latest.lease);
      co_await HitFailpoint(env, Failpoint::acquired);
      result.lease = std::move(latest.lease);
      co_return result;
    }
    if (context->protocol.cleanup_tries > 0) env.spawn(clean_up(context, args), ThreadRole::caller);
    const Duration pause = retry_delay(env, options);
    if (clock_of(*context) + pause > give_up) co_return result;
    co_await Sleep(env, env.now() + pause);
  }
}

}  // namespace holdfast::workload
