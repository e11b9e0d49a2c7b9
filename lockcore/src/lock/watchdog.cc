#include "lockcore/src/lock/watchdog.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "lockcore/src/lock/round.h"

namespace holdfast {

namespace {

std::string_view failure_reason(const Tally<NodeReply>& tally) {
  for (const auto& vote : tally.votes) {
    if (vote && !vote->yes && !vote->value.text.empty()) return vote->value.text;
  }
  return "too few nodes confirmed in time";
}

void emit_renewed(const LeaseState& lease, Instant t2) {
  LockEvent checked = lease.token_event(LockEvent::Kind::validity_checked, t2);
  checked.renewal = true;
  checked.valid_until = lease.valid_until();
  lease.emit(checked);
  LockEvent renewed = lease.held_event(LockEvent::Kind::renewed);
  renewed.token = checked.token;
  renewed.renewal = true;
  renewed.valid_until = checked.valid_until;
  lease.emit(renewed);
}

void emit_renewal_failed(const LeaseState& lease, Instant now, std::string_view reason) {
  LockEvent failed = lease.token_event(LockEvent::Kind::renewal_failed, now);
  failed.renewal = true;
  failed.text = reason;
  lease.emit(failed);
}

// Asks the nodes whether they still have the key, without renewing it. That can end the lease.
// Returns true if a quorum has replied.
Task<bool> verify_key(std::shared_ptr<LeaseState> lease) {
  Env& env = lease->env();
  const Command query = as_eval({&kHolderScript, {lease->key}});
  const LateReply ignore_late;
  const Replication no_wait;
  std::size_t replies = 0;
  for (std::size_t node = 0; node < lease->node_count() && lease->check_valid(); ++node) {
    if (!lease->votes().has_confirmed(node)) continue;
    const std::shared_ptr<Link> link = lease->link(node);
    const Instant deadline = std::min({lease->valid_until(), lease->max_hold_until(),
                                       env.now() + lease->resolved.request_timeout});
    const std::uint64_t call_id = link->begin_call();
    const WriteResult written =
        co_await write(*link->client, query, no_wait, deadline, ignore_late, DuringDiscovery::send);
    if (written.complete) link->end_call(call_id);

    const std::vector<Reply>& holder = written.result.reply.elements;
    if (!written.result.answered()) {
      if (is_server_full(written.result.reply.text)) lease->context->pool().on_rejected(*link);
      continue;
    }
    ++replies;
    if (holder.empty() || holder[0].text != lease->tokens().at(node)) {
      const Instant before = lease->valid_until();
      lease->deny(node, !holder.empty(), lease->votes().round(), env.now());
      lease->emit_if_validity_moved(before, node, env.now());
    }
  }
  co_return replies >= lease->resolved.quorum;
}

// Waits until `turn` is admitted. The queue may hold slow renewals of leases with a longer TTL, so
// a lease goes ahead of it in the last third of its own, and an extend() keeps its time limit.
Task<void> await_turn(LeaseState& lease, const RenewalQueue::Ticket& turn, Instant give_up) {
  const Instant start = lease.env().now();
  while (!turn.is_admitted() && lease.check_valid()) {
    Instant limit = std::min(lease.valid_until() - lease.resolved.renew_interval, give_up);
    if (lease.extends().requested != lease.extends().completed) {
      limit = std::min(limit, start + lease.resolved.request_timeout / 2);
    }
    if (lease.env().now() >= limit) break;
    co_await Wait(lease.changed(), limit);
  }
}

// Runs one renewal round and returns true if a quorum confirmed it. Stops waiting when the lease
// expires, so that the loss is reported on time.
Task<bool> renew(std::shared_ptr<LeaseState> lease, Instant give_up, bool is_in_doubt) {
  Env& env = lease->env();
  co_await HitFailpoint(env, Failpoint::before_renew);
  ClientContext& context = *lease->context;
  LeaseConnections& connections = lease->connections();
  RenewalQueue& queue = context.renewals_with_wait(context.master_of(0, lease->key));
  std::optional<RenewalQueue::Ticket> turn;
  const bool uses_wait = Safeguards(*lease, Safeguards::Write::renewal).replication().replicas > 0;
  if (uses_wait) connections.start_using_wait();
  if (uses_wait && context.lease_count() > LinkPool::kForHeldLocks) {
    turn.emplace(queue, lease->valid_until(), lease->changed());
    co_await await_turn(*lease, *turn, give_up);
  }
  if (!lease->check_valid() || env.now() >= give_up) co_return false;
  connections.borrow(turn && !turn->is_admitted() ? SIZE_MAX : queue.window());

  // A master that has restarted has no replica yet, so WAIT would hold back the news of a loss.
  if (uses_wait && is_in_doubt) {
    const bool has_replied = co_await verify_key(lease);
    if (lease->link(0)->is_rejected) connections.use_shared();
    if (!has_replied && lease->check_valid()) {
      emit_renewal_failed(*lease, env.now(), "the master has not replied since a connection broke");
      co_return false;
    }
  }
  const Instant sent = env.now();
  if (!lease->check_valid(sent)) co_return false;

  LockEvent event = lease->token_event(LockEvent::Kind::renewal_sent, sent);
  event.renewal = true;
  lease->emit(event);
  lease->begin_renewal();
  auto round = detail::make_pooled<Round>(lease, Round::Kind::renewal, sent);
  const Instant until = std::min({round->deadline(), lease->valid_until(), give_up});
  const Tally<NodeReply> tally = co_await Round::broadcast(round, until, std::nullopt);

  const Instant t2 = env.now();
  if (!lease->check_valid(t2)) co_return false;  // The lease was lost or released meanwhile.
  const Link& link = *lease->link(0);
  if (tally.reached() || link.is_idle() || link.is_rejected) connections.rest();
  if (!tally.reached()) {
    std::string reason(failure_reason(tally));
    if (t2 >= round->deadline()) reason += describe_timeout(lease->resolved.request_timeout);
    emit_renewal_failed(*lease, t2, reason);
    co_return false;
  }
  // The queue may delay a renewal by as much as one retry does.
  if (turn && queue.backlog(t2 - sent) > lease->resolved.renew_retry &&
      std::cmp_less(queue.window(), lease->options.max_extra_connections)) {
    queue.widen();
  }
  lease->mark_renewed(sent);
  emit_renewed(*lease, t2);
  co_await HitFailpoint(env, Failpoint::renewed);
  co_return true;
}

bool has_host_name(const LeaseState& lease) {
  for (std::size_t node = 0; node < lease.node_count(); ++node) {
    if (lease.link(node)->client->has_host_name()) return true;
  }
  return false;
}

// Returns true if the lease has no connection to a node that holds its key. An idle connection does
// not reconnect by itself.
bool is_cut_off(const LeaseState& lease) {
  for (std::size_t node = 0; node < lease.node_count(); ++node) {
    if (lease.votes().has_confirmed(node) && lease.link(node)->client->is_disconnected()) {
      return true;
    }
  }
  return false;
}

// Returns the time from the start of a failed renewal or check, at `start`, to the next one.
Duration renewal_retry_delay(const LeaseState& lease, bool is_in_doubt, Instant start) {
  const ResolvedOptions& resolved = lease.resolved;
  Duration pause = resolved.renew_retry;
  // A request that is always waiting finds a server that returns, or its successor, at once.
  if (is_in_doubt) pause = std::min(pause, resolved.request_timeout);
  // The Sentinels' timers may allow only a short reprieve at a time.
  if (lease.context->has_safeguards() && lease.context->sentinels(0)) {
    const Duration half = (lease.valid_until() - start) / 2;
    pause = std::min(pause, std::max(half, resolved.request_timeout / 10));
  }
  return pause;
}

// Ends the lease when the watchdog's frame is destroyed. It is passed as a parameter so that this
// also works if the coroutine never started.
struct WatchdogGuard {
  std::shared_ptr<LeaseState> lease;
  explicit WatchdogGuard(std::shared_ptr<LeaseState> state) noexcept : lease(std::move(state)) {}
  WatchdogGuard(WatchdogGuard&&) noexcept = default;
  ~WatchdogGuard() {
    if (lease) lease->on_watchdog_exit();
  }
  WatchdogGuard& operator=(WatchdogGuard&&) = delete;
};

Task<void> watchdog_loop(WatchdogGuard guard) {
  const std::shared_ptr<LeaseState> lease = guard.lease;
  Env& env = lease->env();
  const ResolvedOptions& resolved = lease->resolved;
  const bool renews = lease->options.watchdog;
  Instant next = lease->next_renewal();
  RenewalQueue& queue = lease->context->early_renewals();
  std::optional<RenewalQueue::Ticket> early;  // Set after a reconnect. It never delays `next`.
  // A lease without renewals has to ask for its key if a host name may have led to another server.
  const bool verifies = !renews && has_host_name(*lease);
  bool is_in_doubt = false;  // A connection has broken, and no server has confirmed the key since.
  Instant next_check = Instant::max();
  while (lease->check_valid()) {
    const Instant now = env.now();
    const Instant give_up = lease->max_hold_until();
    const bool has_broken = !early && lease->consume_breaks();
    is_in_doubt |= has_broken;
    if (renews && !early &&
        (lease->consume_reconnects() || has_broken || lease->server_changed())) {
      // Wake the other leases, so that they notice the reconnect now. The queue can order only the
      // leases that have joined it.
      if (queue.is_idle()) lease->context->notify_leases();
      early.emplace(queue, lease->valid_until(), lease->changed());
    }
    if ((verifies && lease->consume_reconnects()) || (has_broken && !renews)) next_check = now;
    if (verifies && is_cut_off(*lease)) {
      next_check = std::min(next_check, now + resolved.poll_interval);
    }
    // A renewal serves only the extend() calls that were made before it started.
    const std::uint64_t ticket = lease->extends().requested;
    const bool requested = ticket != lease->extends().completed;
    if (now >= give_up) {
      lease->lose(LossReason::max_hold);
    } else if (requested || (renews && now >= next) || (early && early->is_admitted())) {
      const bool renewed = co_await renew(lease, give_up, is_in_doubt);
      lease->revoke_stale_votes(env.now());
      // An early renewal does not move the next regular one. Otherwise all leases would be due
      // together from now on.
      const bool was_early = early && env.now() < next;
      if (!renewed) {
        next = now + renewal_retry_delay(*lease, is_in_doubt, now);
      } else if (!was_early) {
        next = lease->next_renewal();
      }
      is_in_doubt &= !renewed;
      // Widen the window only after a reply within a quarter of the timeout. A doubled window can
      // double the delay, and at half of the timeout the connection would be suspected of a stall.
      if (early && renewed && env.now() - now < resolved.request_timeout / 4) queue.widen();
      early.reset();
      if (requested) {
        lease->extends().completed = ticket;
        lease->extends().succeeded = renewed;
        lease->changed().notify();
      }
    } else if (now >= next_check) {
      const bool is_verified = co_await verify_key(lease);
      next_check =
          is_verified ? Instant::max() : now + renewal_retry_delay(*lease, is_in_doubt, now);
    } else if (!renews && lease->server_changed()) {
      lease->revoke_stale_votes(now);
    } else {
      Instant wake = std::min({lease->valid_until(), give_up, next_check});
      if (renews) wake = std::min({wake, next, now + resolved.poll_interval});
      if (verifies) wake = std::min(wake, now + resolved.poll_interval);
      co_await Wait(lease->changed(), wake);
    }
  }
}

}  // namespace

Task<void> run_watchdog(std::shared_ptr<LeaseState> lease) {
  return watchdog_loop(WatchdogGuard(std::move(lease)));
}

Task<bool> extend_now(std::shared_ptr<LeaseState> lease) {
  const std::uint64_t ticket = ++lease->extends().requested;
  lease->changed().notify();
  while (lease->check_valid()) {
    if (lease->extends().completed >= ticket) co_return lease->extends().succeeded;
    co_await Wait(lease->changed(), lease->valid_until());
  }
  co_return false;
}

}  // namespace holdfast
