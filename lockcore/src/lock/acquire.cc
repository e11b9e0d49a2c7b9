// The Redlock algorithm. A single instance is treated as a quorum of one.
#include "lockcore/src/lock/acquire.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <holdfast/detail/assert.h>

#include "lockcore/src/async/sleep.h"
#include "lockcore/src/lock/lease_handle.h"
#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/wait_queue.h"
#include "lockcore/src/lock/watchdog.h"

namespace holdfast {

namespace {

using EventKind = LockEvent::Kind;

// Raises the fencing counter to the lease's token on a quorum. Every later quorum overlaps this one
// and so gets a higher token. Without this, two different majorities could produce the same token.
Task<Tally<NodeReply>> write_back(const LeaseState& lease, const std::shared_ptr<Round>& round) {
  LockEvent event = lease.event(EventKind::fence_sent, round->sent());
  event.fencing_token = lease.fencing_token();
  lease.emit(event);
  return Round::broadcast(round, round->deadline(), std::nullopt);
}

// Returns true if every lease has more than min_validity left at `now`. Emits the event
// validity_checked for each lease.
bool check_validity(const LeaseStates& leases, Instant now) {
  bool enough = true;
  for (const auto& lease : leases) {
    LockEvent checked = lease->token_event(EventKind::validity_checked, now);
    checked.valid_until = lease->votes().valid_until();
    lease->emit(checked);
    enough = enough && checked.valid_until > now + lease->resolved.min_validity;
  }
  return enough;
}

// Returns true if an attempt failed because it ran out of time, and not because of a reply or a
// lost connection. An attempt can time out after only half of the request timeout, because Sentinel
// discovery ends before the deadline.
bool is_timeout(AcquireOutcome outcome, Duration elapsed, Duration request_timeout) {
  return outcome == AcquireOutcome::unreachable && elapsed >= request_timeout / 2;
}

// Returns true if a node of a take-over's quorum has the ticket's fencing token as its counter. One
// must, because the sender wrote its token to a quorum. The counters of the others can be higher.
bool confirms_fencing_token(const Tally<NodeReply>& tally) {
  return std::ranges::any_of(
      tally.votes, [](const auto& vote) { return vote && vote->yes && vote->value.number == 1; });
}

bool is_releasing(const std::shared_ptr<LeaseState>& lease) {
  return lease->connections().is_releasing();
}

// Makes one attempt to acquire all `leases`. Waits for at most one request timeout to set the keys,
// and for at most one more if it must write the fencing token back to several nodes.
Task<AttemptResult> attempt(const LeaseStates& leases) {
  const std::shared_ptr<LeaseState>& first = leases.front();
  Env& env = first->env();
  AttemptResult result;

  // 1. Read the clock before sending anything. Validity is measured from this time.
  const Instant t1 = env.now();
  // The clean-up of an earlier attempt must stay on that attempt's connection.
  const bool uses_wait =
      Safeguards(*first, Safeguards::Write::attempt).replication().replicas > 0 &&
      std::ranges::none_of(leases, is_releasing);
  for (const auto& lease : leases) {
    if (uses_wait) lease->connections().start_using_wait();
    lease->connections().borrow(first->connections());
    lease->begin_attempt(t1);
  }

  // 2. Set the keys on all nodes in parallel and wait for a quorum.
  const auto round = detail::make_pooled<Round>(leases, t1);
  const std::optional<Failpoint> sent = Failpoint::acquire_sent;
  result.tally = co_await Round::broadcast(round, round->deadline(), sent);
  const bool may_have_written = result.tally.count_if(wrote_nothing) < first->node_count();

  // 3. Use the highest counter as the fencing token. With several nodes, write it back to them.
  std::shared_ptr<Round> fence;
  if (result.tally.reached() && first->options.fencing && !first->is_taken_over()) {
    round->assign_fencing_tokens(result.tally);
    if (first->node_count() > 1) {
      fence = detail::make_pooled<Round>(first, Round::Kind::write_back, env.now());
      result.tally = co_await write_back(*first, fence);
    }
  }

  // 4. Read the clock again. The attempt succeeds if enough validity remains.
  if (result.tally.reached() && first->is_taken_over() && !confirms_fencing_token(result.tally)) {
    result.outcome = AcquireOutcome::taken;
  } else if (result.tally.reached()) {
    const Instant counted = env.now();
    for (const auto& lease : leases) lease->emit(lease->event(EventKind::quorum_counted, counted));
    co_await HitFailpoint(env, Failpoint::quorum_counted);
    const Instant t2 = env.now();
    if (check_validity(leases, t2)) {
      for (const auto& lease : leases) lease->mark_acquired(t1, t2);
      result.outcome = AcquireOutcome::acquired;
      co_return result;
    }
    result.outcome = AcquireOutcome::too_late;
  } else {
    result.outcome = classify_failure(result.tally);
    const Duration timeout = first->resolved.request_timeout;
    if (is_timeout(result.outcome, env.now() - t1, timeout)) result.timeout = timeout;
  }

  // 5. The attempt failed. Release on all nodes, even those that did not reply, and change tokens.
  round->close();
  if (fence) fence->close();
  if (first->is_taken_over()) co_return result;  // Its next attempt needs the key.
  for (const auto& lease : leases) {
    if (may_have_written) clean_up(lease);
    lease->tokens().next_attempt();
  }
  co_return result;
}

// Lets a call whose attempt has written nothing wait without a connection of its own.
void return_connection(const LeaseStates& leases) {
  if (std::ranges::any_of(leases, is_releasing)) return;
  for (const auto& lease : leases) lease->connections().use_shared();
}

// Repeats attempt() until it succeeds or the call gives up. Between attempts, the call waits in the
// queue of the key that it last found taken, and stores that key's index in `blocked`.
Task<AttemptResult> retry_loop(const LeaseStates& leases, Instant called, std::stop_token stop,
                               AttemptListener* listener, std::size_t& blocked) {
  LeaseState& first = *leases.front();
  ClientContext& context = *first.context;
  RetryPolicy policy(first.options, called);
  Waiter waiter(context.env(), policy, listener);

  // Give way to earlier waiters: first those of this client, then those of other clients.
  for (std::size_t i = 0; i < leases.size() && !waiter.is_queued(); ++i) {
    if (!Waiter::must_queue(*leases[i])) continue;
    blocked = i;
    waiter.join(leases[i]);
  }
  const Instant limit = std::max(policy.deadline(), called + first.resolved.request_timeout / 2);
  for (std::size_t i = 0; i < leases.size() && !waiter.is_queued(); ++i) {
    const Instant until = std::min(limit, context.fairness().until(leases[i]->key));
    if (until <= called) continue;
    if (first.options.wait == Duration::zero() || first.queue.empty()) {
      co_await sleep_until(context.env(), until, stop);
      continue;
    }
    blocked = i;
    waiter.join(leases[i]);
    if (waiter.is_head()) {
      co_await waiter.give_way(until, stop);
    }
  }

  AttemptResult last;
  for (;;) {
    bool may_attempt = !stop.stop_requested();
    if (waiter.is_queued()) {
      may_attempt = co_await waiter.wait_for_turn(stop);
      if (!may_attempt) last = waiter.head_result();
    }
    if (stop.stop_requested() || context.cancels_acquires()) {
      last.outcome = AcquireOutcome::cancelled;
    }
    if (!may_attempt || context.cancels_acquires()) break;
    last = co_await attempt(leases);
    if (last.outcome == AcquireOutcome::acquired) break;
    first.set_contended(last.outcome == AcquireOutcome::taken);
    blocked = last.taken_key().value_or(blocked);
    const bool should_retry = policy.should_retry(last, context.env().now());
    if (!waiter.report(last, context) || !should_retry) {
      if (waiter.is_queued() && waiter.is_head()) waiter.share(last);
      break;
    }
    if (last.tally.count_if(wrote_nothing) == first.node_count()) return_connection(leases);
    waiter.join(leases[blocked]);
    if (waiter.is_head()) {
      co_await waiter.back_off(last, stop);
      if (last.outcome != AcquireOutcome::taken) waiter.let_other_options_try();
    }
  }

  const bool acquired = last.outcome == AcquireOutcome::acquired;
  if (acquired) {
    for (const auto& lease : leases) context.fairness().end(lease->key, called, waiter.was_woken());
  }
  waiter.leave(acquired);
  co_return last;
}

// Repeats the attempt to take a lease over while the nodes are unavailable. All attempts use the
// same token, so a retry also succeeds if only the reply to an earlier attempt was lost.
Task<AttemptResult> take_over_loop(const LeaseStates& leases, Instant called, std::stop_token stop,
                                   AttemptListener* listener) {
  LeaseState& lease = *leases.front();
  Env& env = lease.env();
  RetryPolicy policy(lease.options, called);
  const Waiter waiter(env, policy, listener);

  AttemptResult last;
  while (!stop.stop_requested()) {
    last = co_await attempt(leases);
    if (last.outcome == AcquireOutcome::acquired) co_return last;
    if (last.outcome == AcquireOutcome::taken || !waiter.report(last, *lease.context) ||
        !policy.should_retry(last, env.now())) {
      break;
    }
    const Instant next = next_attempt_time(env, lease.options, policy.deadline());
    co_await sleep_until(env, next, stop);
  }
  if (stop.stop_requested()) last.outcome = AcquireOutcome::cancelled;
  clean_up(leases.front());
  co_return last;
}

// Returns why a lock with these options cannot be taken over with `ticket`, or "".
std::string validate_ticket(const std::string& ticket, const std::string& key,
                            const LockOptions& options) {
  const std::optional<Ticket> parsed = Ticket::parse(ticket);
  if (Ticket::is_newer(ticket)) {
    return "the ticket is from a newer version of Holdfast; upgrade the receivers first";
  }
  if (!parsed) return "the ticket is malformed; pass the result of hand_over() unchanged";
  if (!parsed->is_for(key)) return "the ticket is for another key; use the sender's key";
  if (!options.fencing || parsed->fencing_token > 0) return {};
  return "the ticket has no fencing token; set the option `fencing` in the sender too";
}

// Reports that the lock was acquired, and returns the caller's handle to the lease. Starts the
// watchdog first, so that the lease is renewed even if the caller is paused before the acquire
// returns.
Task<std::shared_ptr<Lease>> activate_lease(std::shared_ptr<LeaseState> lease, Instant called) {
  Env& env = lease->env();
  lease->activate();
  lease->connections().rest();
  env.spawn(run_watchdog(lease), ThreadRole::watchdog);
  co_await HitFailpoint(env, Failpoint::acquired);

  LockEvent acquired = lease->token_event(EventKind::acquired, env.now());
  acquired.elapsed = acquired.at - called;
  acquired.lease = lease->resolved.ttl;
  acquired.valid_until = lease->valid_until();
  acquired.fencing_token = lease->fencing_token();
  lease->emit(acquired);
  lease->enable_loss_notification();
  co_return detail::make_pooled<LeaseHandle>(std::move(lease));
}

// Converts the last attempt to the result of the acquire call, without its lease. After a failure,
// the text gives the reason. After a success, it lists the nodes that granted the lock but denied
// INFO.
AcquireResult summarize(ClientContext& context, const AttemptResult& last) {
  AcquireResult result{last.outcome};
  const auto& votes = last.tally.votes;
  if (last.outcome == AcquireOutcome::no_replica_ack && votes[0]) {
    result.replicas_acknowledged = votes[0]->value.acknowledged;
  }
  if (last.outcome != AcquireOutcome::acquired) {
    result.text = last.describe(context.endpoints());
    result.is_permanent = last.outcome != AcquireOutcome::cancelled && last.is_permanent();
    return result;
  }
  for (std::size_t node = 0; node < votes.size(); ++node) {
    const std::string& error = context.servers().info_error(node);
    if (!votes[node] || !votes[node]->yes || error.empty()) continue;
    if (++result.unidentified_nodes > 1) result.text += "; ";
    result.text += context.endpoints()[node].name + " could not be identified with INFO: " + error;
  }
  return result;
}

// Sets what the receiver of a ticket must do, after `last` has ended its call.
void judge_ticket(ClientContext& context, const AttemptResult& last, AcquireResult& result) {
  const auto count = [&last](std::int64_t code) {
    return last.tally.count_if([code](const NodeReply& reply) { return reply.number == code; });
  };
  // A receiver that has lost its quorum unawares still marks the ticket on the remaining nodes.
  const bool is_outvoted =
      last.outcome == AcquireOutcome::taken && count(kTicketUsed) <= last.tally.spare();

  result.take_over = TakeOverOutcome::try_later;
  if (last.outcome == AcquireOutcome::acquired) {
    result.take_over = TakeOverOutcome::acquired;
  } else if (count(kTicketUsed) > 0 && !is_outvoted) {
    result.take_over = TakeOverOutcome::used;
    result.text = "the ticket was used already";
  } else if (count(kTicketInUse) > 0) {
    result.text = "another receiver is using the ticket";
  } else if (last.outcome == AcquireOutcome::taken) {
    result.take_over = TakeOverOutcome::expired;
    result.text = "the ticket has expired, or does not match the key and its fencing counter";
  } else if (last.is_permanent()) {
    result.take_over = TakeOverOutcome::invalid;
    // The server's error names the ticket, so it would make a new warning for each job.
    context.warn(
        "Redis refuses take-overs, so tickets are invalid; check the credentials, and allow "
        "scripts on the keys NAME:ticket:* of each lock");
  }
}

void emit_failure(ClientContext& context, std::uint64_t id, std::string_view key, Instant called,
                  const AcquireResult& result) {
  LockEvent failed{EventKind::acquire_failed, id, context.env().now(), key};
  failed.elapsed = failed.at - called;
  failed.acquire_outcome = result.outcome;
  failed.text = result.text;
  context.observer().on_event(failed);
}

Task<AcquireResult> to_single_result(Task<KeySetResult> task) {
  KeySetResult result = co_await task;
  if (!result.leases.empty()) result.summary.lease = std::move(result.leases.front());
  co_return std::move(result.summary);
}

Task<KeySetResult> take_key_over(std::shared_ptr<ClientContext> context, Keys keys,
                                 std::string ticket, FullLockOptions options, std::stop_token stop,
                                 AttemptListener* listener) {
  co_return co_await acquire_keys(context, keys, options, stop, listener, &ticket);
}

}  // namespace

Task<KeySetResult> acquire_keys(std::shared_ptr<ClientContext> context, Keys keys,
                                FullLockOptions options, std::stop_token stop,
                                AttemptListener* listener, const std::string* ticket) {
  const std::size_t nodes = context->endpoints().size();
  HOLDFAST_CHECK(keys.size() == 1 || (keys.size() > 1 && nodes == 1));
  const Instant called = context->env().now();
  KeySetResult result;
  std::string& error = result.summary.text;
  for (const std::string& key : keys) {
    if (error.empty()) error = validate_options(key, options, nodes);
  }
  if (error.empty()) error = context->config_error();
  if (error.empty() && ticket != nullptr) error = validate_ticket(*ticket, keys.front(), options);

  LeaseStates leases;
  for (std::string& key : keys) {
    const std::uint64_t id = context->next_acquisition_id();
    context->observer().on_event({EventKind::acquire_called, id, called, key});
    if (!error.empty()) {
      emit_failure(*context, id, key, called, result.summary);
      continue;
    }
    leases.push_back(detail::make_pooled<LeaseState>(context, std::move(key), options, id));
  }
  if (!error.empty()) co_return result;

  std::size_t blocked = 0;
  if (ticket != nullptr) leases.front()->take_over(*Ticket::parse(*ticket));
  Task<AttemptResult> attempts =
      ticket != nullptr ? take_over_loop(leases, called, std::move(stop), listener)
                        : retry_loop(leases, called, std::move(stop), listener, blocked);
  const AttemptResult last = co_await attempts;
  result.summary = summarize(*context, last);
  if (ticket != nullptr) judge_ticket(*context, last, result.summary);
  const bool acquired = last.outcome == AcquireOutcome::acquired;
  if (!acquired && last.taken_key()) result.failed_key = leases[blocked]->key;
  for (const auto& lease : leases) {
    if (acquired) {
      std::shared_ptr<Lease> handle = co_await activate_lease(lease, called);
      result.leases.push_back(std::move(handle));
    } else {
      lease->connections().retire();
      emit_failure(*context, lease->acquisition, lease->key, called, result.summary);
    }
  }
  co_return result;
}

AsyncClient::AsyncClient(Env& env, std::vector<Endpoint> nodes, Observer& observer,
                         const DeploymentOptions& deployment)
    : context_(std::make_shared<ClientContext>(env, std::move(nodes), observer, deployment)) {}

AsyncClient::~AsyncClient() { context_->close(); }

const std::vector<Endpoint>& AsyncClient::nodes() const { return context_->endpoints(); }

Task<AcquireResult> AsyncClient::acquire(std::string key, LockOptions options, std::stop_token stop,
                                         AttemptListener* listener) {
  Keys keys;
  keys.push_back(std::move(key));
  const FullLockOptions full(options, context_->deployment());
  return to_single_result(acquire_keys(context_, std::move(keys), full, std::move(stop), listener));
}

Task<AcquireResult> AsyncClient::take_over(std::string key, std::string ticket, LockOptions options,
                                           std::stop_token stop, AttemptListener* listener) {
  Keys keys;
  keys.push_back(std::move(key));
  const FullLockOptions full(options, context_->deployment());
  return to_single_result(
      take_key_over(context_, std::move(keys), std::move(ticket), full, std::move(stop), listener));
}

}  // namespace holdfast
