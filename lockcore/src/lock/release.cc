#include "lockcore/src/lock/release.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/safeguards.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

namespace {

// Returns the pause before a release is retried that has been failing for `elapsed`. It is at most
// 125 ms at first, so that a long request timeout does not keep the waiters from the lock. It then
// adds no more than a sixteenth to the length of an outage, and at most a second.
Duration pause_before_retry(Duration request_timeout, Duration elapsed) {
  const Duration first = std::min<Duration>(request_timeout / 2, std::chrono::milliseconds(125));
  return std::clamp<Duration>(elapsed / 16, first, std::chrono::seconds(1));
}

// Returns when to give up a release that began at `start`: at `until`, or earlier if the client has
// been destroyed, because EventLoop::run() waits for the retries.
Instant end_of_retries(const LeaseState& lease, Instant start, Instant until) {
  // Enough for a reconnect, which may take 2 s, and for one more request.
  constexpr Duration kAfterClose = std::chrono::seconds(3);
  const std::optional<Instant> closed = lease.context->closed_at();
  return closed ? std::min(until, std::max(start, *closed) + kAfterClose) : until;
}

// Whether a caller waits for the release, as opposed to background cleanup.
enum class Awaited : std::uint8_t { no, yes };

enum class Deletion : std::uint8_t {
  unknown,  // No reply, or an ambiguous one: an earlier request may have deleted the key.
  deleted,
  absent,
  foreign,
};

Deletion parse_deletion(const CallResult& result, bool first_request) {
  if (result.answered() && result.reply.integer > 0) return Deletion::deleted;
  if (!result.answered() || !first_request) return Deletion::unknown;
  if (result.reply.is_integer(0)) return Deletion::absent;
  if (result.reply.is_integer(-1)) return Deletion::foreign;
  return Deletion::unknown;
}

// One release request. It marks its call as complete when the reply arrives after the timeout.
class ReleaseRequest final : public LateListener {
 public:
  explicit ReleaseRequest(std::shared_ptr<Link> on)
      : link(std::move(on)), call(link->begin_call()) {}
  void on_late(std::uint32_t /*tag*/, const CallResult& result) override {
    link->end_call(call);
    if (!late_status) late_status = result.status;  // The reply to a WAIT may follow.
  }

  const std::shared_ptr<Link> link;
  const std::uint64_t call;
  std::optional<ExecutionStatus> late_status;
};

// Sends one release request. Uses EVALSHA only for an awaited release whose script has already run
// on this connection. A release may execute long after its timeout, when it is too late to recover
// from NOSCRIPT.
Task<WriteResult> send_release(std::shared_ptr<LeaseState> lease,
                               std::shared_ptr<ReleaseRequest> request, ScriptCall call,
                               Replication wait, Instant until, Awaited awaited) {
  const std::shared_ptr<Link>& link = request->link;
  RedisClient& client = *link->client;
  const bool publishes = call.script == &kPublishingReleaseScript;
  std::uint64_t& seen = publishes ? link->publishing_release_seen : link->release_seen;
  WriteResult written;
  LateReply late;
  late.listener = request;
  // The script may have run on another cluster node, or on a server that is now restarting.
  const bool cached =
      link->has_run(seen) && !lease->context->is_cluster() && !client.is_disconnected();
  if (awaited == Awaited::yes && cached) {
    written = co_await eval(client, call, wait, until, std::move(late), kAlwaysResend,
                            DuringDiscovery::send_in_order);
  } else {
    Command by_source = as_eval(call);
    written = co_await write(client, std::move(by_source), wait, until, std::move(late),
                             DuringDiscovery::send_in_order);
  }
  if (written.complete) link->end_call(request->call);
  if (written.result.answered()) seen = client.generation();
  co_return written;
}

// Waits until a request that has timed out gets its reply or loses its connection, but not beyond
// `until`. A copy on the same connection could not arrive any earlier. Does not wait in a Redis
// Cluster, where the key may have a new master.
Task<void> await_late_reply(std::shared_ptr<LeaseState> lease,
                            std::shared_ptr<ReleaseRequest> request, Instant start, Instant until) {
  Env& env = lease->env();
  const RedisClient& client = *request->link->client;
  const std::uint64_t connection = client.generation();
  while (!request->late_status && !client.is_disconnected() && client.generation() == connection &&
         !lease->context->is_cluster() && env.now() < end_of_retries(*lease, start, until)) {
    const Duration pause = pause_before_retry(lease->resolved.request_timeout, env.now() - start);
    const Instant next_check = std::min(until, env.now() + pause);
    const Polling polling{until, /*has_failed=*/true};
    co_await Sleep(env, next_check, polling);
  }
}

// Keeps the connection open until the release gets its reply, for up to a minute. Redis discards
// commands queued behind a WAIT when their connection closes.
Task<void> drain_connection(std::shared_ptr<LeaseState> lease, std::shared_ptr<const Link> link,
                            Instant start) {
  constexpr Duration kDrainTimeout = std::chrono::seconds(60);
  const std::uint64_t connection = link->client->generation();
  const Instant deadline = lease->env().now() + kDrainTimeout;
  while (!link->is_idle() && link->client->generation() == connection &&
         lease->env().now() < end_of_retries(*lease, start, deadline)) {
    const Instant next_check = lease->env().now() + lease->resolved.request_timeout;
    co_await Sleep(lease->env(), next_check);
  }
}

// Leaves the lock to the waiter that a release has woken.
void begin_backoff(const LeaseState& lease) {
  const Duration delay = time_to_wake(lease.options);
  lease.context->fairness().begin(lease.key, lease.env().now(), delay);
}

struct DeletionResult {
  Deletion deletion = Deletion::unknown;
  bool is_answered = false;
  WriteResult written = {};  // Of the last request.
};

// Runs compare-and-delete on one node, and retries after errors until `until`.
Task<DeletionResult> send_deletion(std::shared_ptr<LeaseState> lease, std::size_t node,
                                   std::string_view token, Replication wait, Instant until,
                                   Awaited awaited) {
  Env& env = lease->env();
  const ScriptCall without_queue = {&kReleaseScript, {lease->key}, {token}};
  ScriptCall call = without_queue;
  // Cleanup is not published. Otherwise waiters would wake each other with every failure.
  if (awaited == Awaited::yes && !lease->queue.empty()) {
    call = {&kPublishingReleaseScript, {lease->key, lease->queue}, {token}};
  }

  const Instant start = env.now();
  const Duration timeout = lease->resolved.request_timeout;
  // Allow one full request even if the process was paused after `until` was computed.
  until = std::max(until, start + timeout);
  DeletionResult last;
  bool first_request = true;
  std::shared_ptr<Link> link = lease->link(node);
  for (;;) {
    const auto request = detail::make_pooled<ReleaseRequest>(link);
    // The connection is suspected of a stall halfway to this deadline.
    const Instant deadline = std::min(until, env.now() + 2 * timeout);
    last.written = co_await send_release(lease, request, call, wait, deadline, awaited);
    const CallResult& result = last.written.result;
    last.deletion = parse_deletion(result, first_request);
    last.is_answered = result.answered();
    if (result.reply.is_integer(kWaiterWoken)) begin_backoff(*lease);
    if (result.reply.is_integer(kWakeUpRefused)) lease->context->warn_of_refused_wake_ups(node);
    if (last.is_answered) break;
    if (call.script != without_queue.script && are_keys_refused(result)) {
      if (is_access_denied(result.reply.text)) lease->context->warn_of_denied_queue(node);
      call = without_queue;
      continue;
    }

    lease->set_release_error(lease->context->endpoints()[node].name + ": " + result.reply.text);
    if (is_server_full(result.reply.text) && link != lease->context->shared_link(node)) {
      lease->context->pool().on_rejected(*std::exchange(link, lease->context->shared_link(node)));
      lease->connections().use_shared();
      continue;
    }
    if (result.status == ExecutionStatus::maybe_executed) first_request = false;
    // Longer retries must have a chance to be of use. Otherwise a Redlock node that refuses
    // everything would get those of all locks that were released within a TTL.
    if (env.now() >= std::min(until, start + 2 * timeout)) {
      if (!lease->tokens().may_be_stored(node) || is_permanent_error(result.reply.text)) break;
    }
    if (result.status == ExecutionStatus::maybe_executed && env.now() >= deadline) {
      co_await await_late_reply(lease, request, start, until);
      last.is_answered = request->late_status == ExecutionStatus::answered;
      if (last.is_answered) break;
    }
    const Instant again = env.now() + pause_before_retry(timeout, env.now() - start);
    if (again >= end_of_retries(*lease, start, until)) break;
    const Polling polling{until, /*has_failed=*/true};
    co_await Sleep(env, again, polling);
  }

  if (!last.is_answered && lease->connections().uses_wait()) {
    co_await drain_connection(lease, link, start);
  }
  co_return last;
}

// Returns true if a deletion that the master has answered is safe from a failover. Otherwise stores
// the reason in the lease.
Task<bool> confirm_deletion(std::shared_ptr<LeaseState> lease, const WriteResult& written,
                            Replication sent) {
  const Instant deadline = lease->env().now() + lease->resolved.request_timeout;
  const Safeguards safeguards(*lease, Safeguards::Write::release);
  NodeReply answer;
  answer.kind = ReplyKind::yes;
  safeguards.count_replicas(answer, written, sent);
  if (safeguards.applies_to(answer)) {
    answer = co_await safeguards.judge(0, std::move(answer), deadline, kAlwaysResend);
  }
  if (answer.kind == ReplyKind::yes) co_return true;
  lease->set_release_error(
      lease->context->endpoints()[0].name +
      ": the key is deleted, but a failover could bring it back: " + answer.text);
  co_return false;
}

// Deletes the key on one node. Repeats that while a failover may keep it from the next master,
// which would otherwise keep the key for its whole TTL. The caller must have called
// LeaseConnections::begin_release().
Task<Deletion> delete_on_node(std::shared_ptr<LeaseState> lease, std::size_t node,
                              std::string token, Instant until, Awaited awaited) {
  // A planned failover takes one to two seconds, and so adds only a few requests.
  constexpr Duration kPause = std::chrono::milliseconds(100);
  Env& env = lease->env();
  const Instant start = env.now();
  const Safeguards safeguards(*lease, Safeguards::Write::release);
  const bool is_guarded = lease->context->has_safeguards() && lease->node_count() == 1;
  const auto sentinels = lease->context->sentinels(node);
  std::optional<Deletion> first;
  bool is_final = !is_guarded, has_met_failover = false;
  for (;;) {
    const bool began_in_failover = safeguards.may_miss_next_master();
    const bool confirms = is_guarded && awaited == Awaited::yes &&
                          (!lease->is_release_hurried() || began_in_failover);
    const Instant deadline = env.now() + lease->resolved.request_timeout;
    if (first || (confirms && sentinels && !lease->link(0)->is_identified())) {
      // The replicas of a former master say nothing about the WAIT that this one needs.
      const std::shared_ptr<Link> link = lease->link(0);
      link->client->rediscover_master();
      co_await inspect_master(*lease->context, 0, lease->key, *link, /*is_urgent=*/true, deadline);
    }

    const std::uint64_t master = sentinels ? sentinels->moves() : 0;
    const Replication wait = confirms ? safeguards.replication() : Replication();
    const DeletionResult result = co_await send_deletion(lease, node, token, wait, until, awaited);
    first = first.value_or(result.deletion);
    if (!result.is_answered || !is_guarded) break;

    if (confirms) {
      is_final = co_await confirm_deletion(lease, result.written, wait);
    }
    const bool is_in_failover = began_in_failover || safeguards.may_miss_next_master() ||
                                (sentinels && sentinels->moves() != master);
    if (!confirms) is_final = !is_in_failover;
    const Instant again = env.now() + std::max(kPause, (env.now() - start) / 16);
    has_met_failover |= is_in_failover;
    const bool has_new_replica = confirms && wait.replicas < safeguards.replication().replicas;
    const bool is_worth_repeating = !is_final && (has_met_failover || has_new_replica);
    if (!is_worth_repeating || again >= end_of_retries(*lease, start, until)) break;
    co_await Sleep(env, again);
  }
  lease->connections().end_release();
  co_return first == Deletion::deleted && !is_final ? Deletion::unknown : *first;
}

Task<void> delete_in_background(std::shared_ptr<LeaseState> lease, std::size_t node,
                                std::string token, Instant until) {
  co_await delete_on_node(std::move(lease), node, std::move(token), until, Awaited::no);
}

void spawn_deletion(const std::shared_ptr<LeaseState>& lease, std::size_t node, ThreadRole thread) {
  Env& env = lease->env();
  const Instant until = env.now() + lease->resolved.cleanup_budget;
  lease->connections().begin_release();
  env.spawn(delete_in_background(lease, node, lease->tokens().at(node), until), thread);
}

// Votes yes if the node deleted the key. With `any_definite`, any unambiguous reply is a yes.
Task<Vote<Deletion>> vote_on_node(std::shared_ptr<LeaseState> lease, std::size_t node,
                                  Instant until, bool any_definite) {
  Vote<Deletion> vote;
  if (lease->tokens().is_skipped(node)) {
    lease->connections().end_release();
    co_return vote;
  }
  std::string token = lease->tokens().at(node);
  vote.value =
      co_await delete_on_node(std::move(lease), node, std::move(token), until, Awaited::yes);
  vote.yes = vote.value == Deletion::deleted || (any_definite && vote.value != Deletion::unknown);
  co_return vote;
}

// Is not retried. If it fails, a later receiver of the ticket locks afresh, which loses no job.
Task<void> write_receipt(std::shared_ptr<LeaseState> lease, std::size_t node, Command command,
                         std::shared_ptr<std::size_t> unsent) {
  // The release wakes up only after this task has run to its first suspension.
  if (--*unsent == 0) lease->changed().notify();
  const std::shared_ptr<Link> link = lease->link(node);
  const Instant deadline = lease->env().now() + lease->resolved.request_timeout;
  const Replication no_wait;
  const LateReply ignore_late;
  const std::uint64_t call_id = link->begin_call();
  const WriteResult written = co_await write(*link->client, std::move(command), no_wait, deadline,
                                             ignore_late, DuringDiscovery::send_in_order);
  if (written.complete) link->end_call(call_id);
  lease->connections().end_release();
}

// Marks the lease's ticket as used. Returns once the commands are submitted, because they must
// precede the deletions, and tasks start in any order. Uses EVAL, because a copy that is resent
// after NOSCRIPT would find the key deleted.
Task<void> send_receipts(std::shared_ptr<LeaseState> lease) {
  const auto unsent = std::make_shared<std::size_t>(lease->node_count());
  const ScriptCall call = {
      &kMarkTicketUsedScript, {lease->key, lease->receipt()}, {lease->token().text()}};
  for (std::size_t node = 0; node < lease->node_count(); ++node) {
    lease->connections().begin_release();
    lease->env().spawn(write_receipt(lease, node, as_eval(call), unsent), ThreadRole::caller);
  }
  while (*unsent > 0) {
    const Instant far_future = lease->env().now() + std::chrono::hours(24);
    co_await Wait(lease->changed(), far_future);
  }
}

void emit_release_sent(const LeaseState& lease, Instant now, bool cleanup) {
  LockEvent sent = lease.token_event(LockEvent::Kind::release_sent, now);
  sent.cleanup = cleanup;
  lease.emit(sent);
}

// Returns true if the lease has expired or was lost, as opposed to only being released.
bool is_expired_or_lost(const LeaseState& lease, Instant now) {
  return now >= lease.valid_until() || lease.loss() != LossReason::released;
}

struct ReleaseResult {
  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  std::string text = {};
};

// `was_valid` describes the lease when release() was called. `expired` describes it now.
ReleaseResult decide(const Tally<Deletion>& tally, const ResolvedOptions& resolved, bool was_valid,
                     bool expired) {
  const std::size_t quorum = resolved.quorum;
  const auto count = [&](Deletion wanted) {
    return tally.count_if([wanted](Deletion deletion) { return deletion == wanted; });
  };
  const std::size_t deleted = count(Deletion::deleted);
  const std::size_t foreign = count(Deletion::foreign);
  if (was_valid && deleted >= quorum) return {ReleaseOutcome::released, {}};
  if (foreign >= quorum) return {ReleaseOutcome::not_owner, "another owner held the lock"};

  const std::size_t without_key = count(Deletion::absent) + foreign;
  if (expired && deleted + without_key >= quorum) {
    return {ReleaseOutcome::already_expired, "the lease had already ended"};
  }
  if (!expired && without_key > tally.spare()) {
    return {ReleaseOutcome::lost, "the key disappeared while the lease was still valid"};
  }
  const std::string doubt =
      "too few nodes confirmed the release" + describe_timeout(resolved.request_timeout);
  if (was_valid) return {ReleaseOutcome::unknown, doubt};
  return {ReleaseOutcome::lost, "the lease had already ended, and " + doubt};
}

// Waits for an earlier release() call and returns its outcome.
Task<ReleaseOutcome> await_first_release(std::shared_ptr<LeaseState> lease) {
  while (!lease->release_outcome()) {
    const Instant far_future = lease->env().now() + std::chrono::hours(24);
    co_await Wait(lease->changed(), far_future);
  }
  co_return *lease->release_outcome();
}

Task<Tally<Deletion>> delete_on_all(const std::shared_ptr<LeaseState>& lease) {
  Env& env = lease->env();
  const ResolvedOptions& resolved = lease->resolved;
  const Instant now = env.now();
  const Instant deadline = now + resolved.request_timeout;
  const Instant until = std::max(deadline, now + resolved.cleanup_budget);
  const bool expired = is_expired_or_lost(*lease, now);
  emit_release_sent(*lease, now, false);
  for (const auto& [where, token] : lease->tokens().superseded()) {
    if (token == lease->tokens().at(where.first)) continue;
    lease->connections().begin_release();
    env.spawn(delete_in_background(lease, where.first, token, until), ThreadRole::caller);
  }
  Children<Deletion> children;
  children.reserve(lease->node_count());
  for (std::size_t node = 0; node < lease->node_count(); ++node) {
    lease->connections().begin_release();
    children.push_back(vote_on_node(lease, node, until, expired));
  }
  return quorum(env, ThreadRole::caller, std::move(children), resolved.quorum, deadline,
                std::nullopt);
}

}  // namespace

void clean_up(const std::shared_ptr<LeaseState>& lease) {
  emit_release_sent(*lease, lease->env().now(), true);
  for (std::size_t node = 0; node < lease->node_count(); ++node) {
    if (lease->tokens().is_skipped(node)) continue;
    spawn_deletion(lease, node, ThreadRole::caller);
  }
}

void release_late_key(const std::shared_ptr<LeaseState>& lease, std::size_t node) {
  if (lease->release_called() || lease->is_abandoned()) return;
  emit_release_sent(*lease, lease->env().now(), true);
  spawn_deletion(lease, node, ThreadRole::watchdog);
}

Task<ReleaseOutcome> release(std::shared_ptr<LeaseState> lease) {
  if (!lease->context->is_env_alive()) co_return ReleaseOutcome::unknown;
  if (lease->release_called()) {
    co_return co_await await_first_release(lease);
  }
  Env& env = lease->env();
  const bool was_valid = lease->check_valid(env.now());  // Also reports an unnoticed expiry.
  lease->begin_release();

  co_await HitFailpoint(env, Failpoint::before_release);
  // min_hold does not apply to a lease that is already lost.
  if (was_valid && env.now() < lease->min_hold_until()) {
    co_await Sleep(env, lease->min_hold_until());
  }

  if (Safeguards(*lease, Safeguards::Write::release).replication().replicas > 0) {
    lease->connections().start_using_wait();
  }
  lease->connections().borrow(LinkPool::kForHeldLocks);
  if (was_valid && lease->is_done()) {
    co_await send_receipts(lease);
  }
  Tally<Deletion> tally = co_await delete_on_all(lease);
  lease->context->notify_waiters(lease->key);
  lease->connections().retire();
  const bool expired = is_expired_or_lost(*lease, env.now());
  const ReleaseResult result = decide(tally, lease->resolved, was_valid, expired);
  co_await HitFailpoint(env, Failpoint::released);

  lease->finish_release(result.outcome, result.text);
  co_return result.outcome;
}

}  // namespace holdfast
