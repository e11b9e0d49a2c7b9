#include "lockcore/src/lock/acquiring.h"

#include <algorithm>
#include <span>
#include <utility>

#include "lockcore/src/lock/lease_handle.h"
#include "lockcore/src/lock/watchdog.h"

namespace holdfast::acquiring {

namespace {

std::uint64_t random_number(Env& env) {
  std::uint64_t number = 0;
  env.random(std::as_writable_bytes(std::span(&number, 1)));
  return number;
}

std::string_view said(const std::optional<Vote<NodeReply>>& vote) {
  if (!vote) return "no answer yet";
  switch (vote->value.kind) {
    case ReplyKind::yes:
      return "yes";
    case ReplyKind::foreign:
      return "held by another owner";
    case ReplyKind::absent:
      return "absent";
    default:
      return vote->value.text.empty() ? std::string_view("unknown") : vote->value.text;
  }
}

// By an error that a script met: it may have written before.
bool refused_midway(const NodeReply& answer) {
  return answer.kind == ReplyKind::unknown && is_redis_error(answer.text);
}

// The key, or its fencing counter, is something else than a lock's.
bool finds_no_lock(std::string_view text) {
  return text.find("WRONGTYPE ") != text.npos || text.find("value is not an integer") != text.npos;
}

}  // namespace

AcquireOutcome failure(const Tally<NodeReply>& tally) {
  std::size_t foreign = 0;
  std::size_t refused = 0;
  std::size_t unacknowledged = 0;
  for (const auto& vote : tally.votes) {
    if (!vote) continue;
    if (vote->value.kind == ReplyKind::foreign) ++foreign;
    const bool no =
        vote->value.kind == ReplyKind::refused || vote->value.kind == ReplyKind::ineligible;
    if (no || refused_midway(vote->value)) ++refused;
    if (vote->value.kind == ReplyKind::unacknowledged) ++unacknowledged;
  }
  const std::size_t spare = tally.votes.size() - tally.need;
  if (unacknowledged > spare) return AcquireOutcome::no_replica_ack;
  if (foreign > spare) return AcquireOutcome::taken;
  if (refused > 0 && foreign + refused > spare) return AcquireOutcome::refused;
  return AcquireOutcome::unreachable;
}

namespace {

// So many nodes refuse for good that no later try can win.
bool is_hopeless(const Tally<NodeReply>& tally) {
  std::size_t for_good = 0;
  for (const auto& vote : tally.votes) {
    if (!vote) continue;
    const NodeReply& answer = vote->value;
    const bool refused = answer.kind == ReplyKind::refused && is_permanent_error(answer.text);
    if (refused || (refused_midway(answer) && finds_no_lock(answer.text))) ++for_good;
  }
  return for_good > tally.votes.size() - tally.need;
}

}  // namespace

bool RetryPolicy::outlasts(const Attempt& last, Instant now) {
  if (last.outcome == AcquireOutcome::taken) {
    silence_.began.reset();
  } else if (!silence_.began) {
    silence_.began = now;
  }
  silence_.lasted_until = now;
  if (bears_ && silence_.began && now - std::max(*silence_.began, called_) >= *bears_) return false;
  return now < ends_ && !is_hopeless(last.tally);
}

bool RetryPolicy::is_over(const OutageWindow& theirs, Instant now) const noexcept {
  return now >= may_be_over(theirs) && theirs.lasted_until > std::max(*theirs.began, called_);
}

Instant RetryPolicy::may_be_over(const OutageWindow& theirs) const noexcept {
  if (!bears_ || !theirs.began) return Instant::max();
  return std::max(*theirs.began, called_) + *bears_;
}

bool wrote_nothing(const Tally<NodeReply>& tally) {
  return std::all_of(tally.votes.begin(), tally.votes.end(),
                     [](const auto& vote) { return vote && vote->value.wrote_nothing(); });
}

std::string describe(const Attempt& last, const std::vector<Endpoint>& endpoints) {
  std::string text;
  if (last.outcome == AcquireOutcome::too_late) text = "too little validity was left; ";
  const auto& votes = last.tally.votes;
  for (std::size_t node = 0; node < votes.size(); ++node) {
    if (node > 0) text += "; ";
    text.append(endpoints[node].name).append(": ").append(said(votes[node]));
  }
  return text;
}

bool may_go_on(AttemptListener* listener, const Attempt& last, const ClientContext& context) {
  if (listener == nullptr) return true;
  return listener->on_failed_attempt(last.outcome, describe(last, context.endpoints()));
}

void tell_called(ClientContext& context, std::uint64_t acquisition, std::string_view key,
                 Instant at) {
  context.observer().on_event(LockEvent{
      .kind = LockEvent::Kind::acquire_called, .acquisition = acquisition, .at = at, .key = key});
}

void tell_sent(const LeaseState& lease, Instant t1) {
  LockEvent sent = lease.event(LockEvent::Kind::attempt_sent, t1);
  sent.token = lease.token().text();
  lease.emit(sent);
}

void tell_checked(const LeaseState& lease, Instant t2, Instant valid_until) {
  LockEvent checked = lease.event(LockEvent::Kind::validity_checked, t2);
  checked.token = lease.token().text();
  checked.valid_until = valid_until;
  lease.emit(checked);
}

AcquireResult fail(ClientContext& context, std::uint64_t acquisition, Instant called,
                   const std::string& key, AcquireResult result) {
  const Instant now = context.env().now();
  context.observer().on_event(LockEvent{.kind = LockEvent::Kind::acquire_failed,
                                        .acquisition = acquisition,
                                        .at = now,
                                        .key = key,
                                        .elapsed = now - called,
                                        .acquire_outcome = result.outcome,
                                        .text = result.text});
  return result;
}

Instant next_try(Env& env, const LockOptions& options, Instant give_up) {
  const Duration pause = jittered(options.retry, options.retry_jitter, random_number(env));
  return std::min(env.now() + pause, give_up);
}

Task<void> pause(Env& env, Instant until, std::stop_token stop) {
  for (;;) {
    const Instant now = env.now();
    if (now >= until || stop.stop_requested()) co_return;
    const Instant wake = stop.stop_possible() ? std::min(until, now + kStopPollInterval) : until;
    co_await Sleep(env, wake);
  }
}

namespace {

// Sends two commands, on a connection whose transactions nobody else uses.
Task<CallResult> ask_second(std::shared_ptr<Link> link, Command first, Command second,
                            Instant deadline) {
  std::vector<Command> commands;
  commands.reserve(2);
  commands.push_back(std::move(first));
  commands.push_back(std::move(second));
  LateReply ignore_late;
  const std::uint64_t turn = link->begin_call();
  auto answers =
      co_await Pipeline(*link->client, std::move(commands), deadline, std::move(ignore_late));
  if (answers[1].answered()) link->end_call(turn);
  co_return std::move(answers[1]);
}

}  // namespace

namespace {

// pause() until `end`. Whether others have had the lock meanwhile is what a transaction says that
// watches its key: it is given up when the key was set, be it gone again.
Task<void> pause_and_look(std::shared_ptr<ClientContext> context, std::string key, Instant end,
                          std::stop_token stop) {
  Env& env = context->env();
  const std::size_t node = context->fairness().offer(key).node;
  const std::shared_ptr<Link> link = context->take_link(node);
  Command watch = {"WATCH", key};
  Command exists = {"EXISTS", key};
  const CallResult there = co_await ask_second(link, std::move(watch), std::move(exists), end);
  co_await pause(env, end, std::move(stop));
  const Instant now = env.now();
  const Instant soon = now + std::chrono::milliseconds(20);
  Command begin = {"MULTI"};
  Command commit = {"EXEC"};
  const CallResult done = co_await ask_second(link, std::move(begin), std::move(commit), soon);
  const bool untouched = there.reply.is_integer(0) && done.reply.type == Reply::Type::array;
  const bool known = there.answered() && done.answered() && now >= end;
  if (known) context->fairness().settle(key, untouched);
  context->pool(node).put(env, link);
}

}  // namespace

Task<void> let_others_first(std::shared_ptr<ClientContext> context, std::string key,
                            Instant give_up, std::stop_token stop) {
  Env& env = context->env();
  const Instant until = context->fairness().until(key);
  if (env.now() >= until) co_return;
  // One at a time looks, on one connection: many may pause.
  if (give_up < until || std::exchange(context->fairness().looked_at, true)) {
    co_return co_await pause(env, std::min(until, give_up), std::move(stop));
  }
  co_await pause_and_look(context, std::move(key), until, std::move(stop));
  context->fairness().looked_at = false;
}

Task<AcquireResult> hand_over(std::shared_ptr<LeaseState> lease, const Attempt& won,
                              Instant called) {
  lease->activate(won.fencing_token);
  lease->env().spawn(run_watchdog(lease), ThreadRole::watchdog);
  co_await HitFailpoint(lease->env(), Failpoint::acquired);

  LockEvent acquired = lease->event(LockEvent::Kind::acquired, lease->env().now());
  acquired.token = lease->token().text();
  acquired.elapsed = acquired.at - called;
  acquired.lease = lease->resolved.ttl;
  acquired.valid_until = lease->valid_until();
  acquired.fencing_token = lease->fencing_token();
  lease->emit(acquired);
  lease->enable_loss_notification();
  AcquireResult result;
  result.outcome = AcquireOutcome::acquired;
  for (std::size_t node = 0; node < won.tally.votes.size(); ++node) {
    const auto& vote = won.tally.votes[node];
    const std::string& refusal = lease->context->servers().info_error(node);
    if (!vote || !vote->yes || refusal.empty()) continue;
    if (++result.unidentified_nodes > 1) result.text += "; ";
    result.text += lease->context->endpoints()[node].name + " does not say who it is: " + refusal;
  }
  result.lease = detail::make_pooled<LeaseHandle>(lease);
  co_return result;
}

}  // namespace holdfast::acquiring
