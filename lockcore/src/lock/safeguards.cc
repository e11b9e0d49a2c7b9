#include "lockcore/src/lock/safeguards.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/restart_evidence.h"
#include "lockcore/src/redis/master_connection.h"

namespace holdfast {

namespace {

constexpr const char* kNobodyConfirms =
    "not every replica has confirmed the write, and no majority of the Sentinels replies and "
    "reaches the master; restore them, or set require_sentinel_majority = false";
constexpr const char* kFailingOver =
    "a Sentinel reports a failover in progress (wait_for_failover)";

// A caller waits this long for the last replica, which covers any round trip within a region. If
// that is in vain, the Sentinels are the quicker way for a while.
constexpr std::int64_t kLastReplicaMs = 20;
constexpr Duration kSlowReplicaIsSkippedFor = std::chrono::seconds(5);

NodeReply failure_of(ReplyKind kind, std::string text) {
  return {.kind = kind, .text = std::move(text)};
}

}  // namespace

// -- What the client knows

const Replication& Safeguards::configured() const {
  return write_ == Write::renewal ? lease_.resolved.on_renewal : lease_.resolved.on_acquire;
}

MasterFacts& Safeguards::facts(std::size_t node) const {
  return lease_.context->facts(lease_.context->master_of(node, lease_.key));
}

// Returns true if wait_for_replica decides whether this write needs WAIT.
bool Safeguards::may_await_replica() const {
  return lease_.context->deployment().wait_for_replica && lease_.options.replicas == 0 &&
         lease_.node_count() == 1 && (write_ != Write::renewal || lease_.options.confirm_renewals);
}

// A master that is cut off hears nothing from its replicas either. Where a majority watches them,
// only that majority can declare them dead.
bool Safeguards::has_live_replica() const {
  const ClientContext& context = *lease_.context;
  const ReplicaStatus::State replicas = facts(0).replicas.state();
  if (replicas == ReplicaStatus::State::none) return false;
  if (const auto sentinels = context.sentinels(0)) return !sentinels->are_replicas_down();
  return replicas == ReplicaStatus::State::online ||
         (context.is_cluster() && context.slots()->has_replica(context.slots()->owner(lease_.key)));
}

int Safeguards::required_replicas() const {
  if (write_ == Write::release && !lease_.context->deployment().wait_for_replica) return 0;
  return may_await_replica() && has_live_replica() ? 1 : configured().replicas;
}

// Returns how many replicas the Sentinels could promote, or 0 if that decides nothing.
int Safeguards::known_replicas() const {
  const DeploymentOptions& deployment = lease_.context->deployment();
  const auto sentinels = lease_.context->sentinels(0);
  const bool matters = deployment.require_sentinel_majority || deployment.wait_for_failover;
  if (!sentinels || !matters) return 0;
  return std::max(sentinels->known_replicas(), facts(0).replicas.listed());
}

bool Safeguards::is_failing_over(Duration max_age) const {
  const ClientContext& context = *lease_.context;
  const bool watches = context.deployment().wait_for_failover && lease_.node_count() == 1;
  const auto sentinels = watches ? context.sentinels(0) : nullptr;
  return sentinels && sentinels->is_failing_over(max_age);
}

bool Safeguards::can_all_replicas_confirm() const {
  const int known = known_replicas();
  return known > 0 && required_replicas() > 0 && facts(0).replicas.responsive() >= known;
}

Replication Safeguards::replication() const {
  Replication wait{required_replicas(), lease_.resolved.on_acquire.timeout_ms};
  if (wait.replicas == 0 || !lease_.context->has_safeguards()) return wait;
  const auto sentinels = lease_.context->sentinels(0);
  const Instant now = lease_.env().now();

  // A WAIT that is known to be in vain would only hold up the writes of the other leases.
  if (may_await_replica() && facts(0).replicas.responsive() == 0) {
    const bool has_reprieve = sentinels && sentinels->earliest_failover() > now;
    if (write_ == Write::renewal && has_reprieve) return {};
    if (write_ == Write::release && facts(0).replicas.has_timed_out()) {
      wait.timeout_ms = std::min(wait.timeout_ms, kLastReplicaMs);
    }
  }
  if (known_replicas() <= wait.replicas || !can_all_replicas_confirm()) return wait;

  const bool is_failover = may_miss_next_master();
  const bool is_patient = sentinels->lacks_majority() || (is_failover && write_ == Write::renewal);
  if (is_patient || is_failover || now >= facts(0).replica_is_slow_until) {
    wait.preferred = known_replicas();
    wait.preferred_ms = std::min(wait.timeout_ms, is_patient ? wait.timeout_ms : kLastReplicaMs);
  }
  return wait;
}

// -- Refusals

std::string Safeguards::way_to_skip_replicas() const {
  return lease_.options.replicas > 0 ? "lower the option `replicas`"
                                     : "set wait_for_replica = false";
}

std::string Safeguards::describe_missing_replicas(int confirmed) const {
  const ClientContext& context = *lease_.context;
  const std::string master =
      context.is_cluster() ? " of " + context.master_name(context.master_of(0, lease_.key)) : "";
  return std::to_string(confirmed) + " of " + std::to_string(std::max(1, configured().replicas)) +
         " replicas" + master + " confirmed in time; restore them, or " + way_to_skip_replicas();
}

// Before the write is sent, an old fact does not count, because only sending refreshes it.
std::optional<NodeReply> Safeguards::find_objection(std::size_t node, bool is_sent) const {
  if (write_ != Write::attempt) return std::nullopt;
  ClientContext& context = *lease_.context;
  const DeploymentOptions& deployment = context.deployment();
  const ReplyKind kind = is_sent ? ReplyKind::ineligible : ReplyKind::refused;
  const MasterFacts& master = facts(node);
  const Instant now = lease_.env().now();
  if (deployment.require_noeviction && !master.eviction().empty() &&
      (is_sent || master.is_fresh(now, Link::kIdentityTtl))) {
    NodeReply refusal = failure_of(kind, master.eviction() + ", or set require_noeviction = false");
    refusal.is_permanent = true;
    return refusal;
  }

  // A take-over succeeds only if the key has survived.
  const Instant leases_end = master.restarted_at() + lease_.resolved.longest_lease;
  if (now >= leases_end || !waits_after_restart(deployment, lease_.node_count()) ||
      lease_.is_taken_over()) {
    return std::nullopt;
  }
  context.warn(context.master_name(context.master_of(node, lease_.key)) +
               " has restarted, so no lock is granted until it proves that it has lost no key, or "
               "until the old leases are over; if it has appendfsync always and a lasting disk, "
               "allow CONFIG GET or set durable_nodes = true");
  const auto left = std::chrono::ceil<std::chrono::seconds>(leases_end - now);
  NodeReply refusal =
      failure_of(kind, "has restarted, and a lease that it has lost may be valid for another " +
                           std::to_string(left.count()) +
                           " s; wait, or set durable_nodes = true or wait_after_restart = false");
  refusal.awaits_expiry = true;
  return refusal;
}

std::optional<NodeReply> Safeguards::refuse_early(std::size_t node) const {
  if (write_ != Write::attempt || !lease_.context->has_safeguards()) return std::nullopt;
  if (is_failing_over(Sentinels::kAnswerTtl) && !can_all_replicas_confirm()) {
    // The leader of a failover names the new master without any message.
    lease_.link(node)->client->rediscover_master();
    return failure_of(ReplyKind::refused, kFailingOver);
  }
  return find_objection(node, /*is_sent=*/false);
}

void Safeguards::count_replicas(NodeReply& answer, const WriteResult& written,
                                const Replication& sent) const {
  answer.acknowledged = written.acknowledged;
  const bool are_too_few = written.acknowledged < sent.replicas;
  answer.lacks_replicas = are_too_few && written.complete && written.wait_error.empty();
  if (answer.kind != ReplyKind::yes) return;

  if (written.acknowledged > 0 && lease_.context->has_safeguards()) {
    MasterFacts& master = facts(0);
    master.replicas.on_confirmed(written.acknowledged);
    if (written.acknowledged < sent.preferred) {
      master.replica_is_slow_until = lease_.env().now() + kSlowReplicaIsSkippedFor;
    }
  }
  if (!written.wait_error.empty()) {
    answer.kind = written.is_wait_denied ? ReplyKind::ineligible : ReplyKind::unacknowledged;
    answer.text = "no replica can confirm the lock, because WAIT failed with \"" +
                  written.wait_error + "\"; allow WAIT, or " + way_to_skip_replicas();
    answer.is_permanent = written.is_wait_denied;
  } else if (are_too_few) {
    answer.kind = ReplyKind::unacknowledged;
    answer.text = describe_missing_replicas(written.acknowledged);
    if (answer.lacks_replicas && may_await_replica()) facts(0).replicas.on_timeout();
  }
}

bool Safeguards::applies_to(const NodeReply& answer) const {
  if (answer.kind == ReplyKind::unacknowledged) return may_await_replica();
  return answer.kind == ReplyKind::yes && lease_.context->has_safeguards();
}

bool Safeguards::must_meet_master(const NodeReply& answer) const {
  const ClientContext& context = *lease_.context;
  return answer.kind == ReplyKind::foreign && write_ == Write::attempt &&
         context.has_safeguards() && (context.is_cluster() || required_replicas() > 0);
}

void Safeguards::reveal_outage(NodeReply& answer) const {
  const ClientContext& context = *lease_.context;
  if (answer.kind != ReplyKind::foreign || write_ != Write::attempt || lease_.is_taken_over() ||
      !context.has_safeguards() || lease_.node_count() > 1) {
    return;
  }

  // From Redis 7.2 on, a WAIT that follows no write returns at once, and so reveals nothing.
  const ReplicaStatus& replicas = facts(0).replicas;
  const int required = required_replicas();
  const bool have_stalled = replicas.listed() > 0 && replicas.responsive() < required;
  const auto sentinels = context.sentinels(0);
  if (required > 0 && (answer.lacks_replicas || have_stalled)) {
    const int confirmed = have_stalled ? replicas.responsive() : answer.acknowledged;
    answer = failure_of(ReplyKind::unconfirmable, describe_missing_replicas(confirmed));
  } else if (context.deployment().require_sentinel_majority && sentinels &&
             sentinels->lacks_majority() && !can_all_replicas_confirm()) {
    answer = failure_of(ReplyKind::refused, kNobodyConfirms);
  }
}

// -- The verdict

Task<NodeReply> Safeguards::judge(std::size_t node, NodeReply answer, Instant deadline,
                                  const ResendGuard& guard) const {
  const ClientContext& context = *lease_.context;
  const std::shared_ptr<Link> link = lease_.link(node);
  const std::uint64_t connection = link->client->generation();
  const bool has_waited_in_vain = answer.kind == ReplyKind::unacknowledged;
  if (has_waited_in_vain || context.is_cluster() || must_examine_start(lease_)) {
    answer = co_await ask_master(node, std::move(answer), deadline);
  }
  if (answer.kind == ReplyKind::unknown) co_return answer;
  if (auto objection = find_objection(node, /*is_sent=*/true)) co_return *std::move(objection);
  if (lease_.node_count() > 1) co_return answer;

  if (answer.kind == ReplyKind::yes && answer.acknowledged == 0 && required_replicas() > 0) {
    if (write_ == Write::release || replication().replicas == 0) {
      answer = failure_of(ReplyKind::unacknowledged, describe_missing_replicas(0));
    } else if (guard.may_send()) {
      answer = co_await await_replica(std::move(answer), deadline);
    } else {
      co_return failure_of(ReplyKind::unknown, "the call has ended");
    }
  }
  const bool may_get_reprieve =
      answer.kind == ReplyKind::unacknowledged && write_ == Write::renewal && may_await_replica();
  if (!context.sentinels(0) || (answer.kind != ReplyKind::yes && !may_get_reprieve)) {
    co_return answer;
  }
  if (answer.acknowledged == 0 || answer.acknowledged < known_replicas()) {
    answer = co_await ask_sentinels(std::move(answer), deadline);
  }

  // What the Sentinels have said meanwhile must be about the server that has the key.
  const auto& client = static_cast<const MasterConnection&>(*link->client);
  if (!client.is_on_master() || client.generation() != connection) {
    co_return failure_of(ReplyKind::unknown, "the master has changed during the request");
  }
  co_return answer;
}

// Refreshes the facts that the verdict needs. Accepts a write that only a dead replica has missed.
Task<NodeReply> Safeguards::ask_master(std::size_t node, NodeReply answer, Instant deadline) const {
  ClientContext& context = *lease_.context;
  const std::shared_ptr<Link> link = lease_.link(node);
  // The replica may have died. The next write must know that, even if this one is out of time.
  const bool has_waited_in_vain = answer.kind == ReplyKind::unacknowledged;
  const Instant until = lease_.env().now() + lease_.resolved.request_timeout;
  bool is_known =
      co_await inspect_master(context, node, lease_.key, *link, has_waited_in_vain, until);
  if (has_waited_in_vain && (!is_known || has_live_replica())) co_return answer;

  if (is_known && write_ == Write::attempt && must_examine_start(lease_)) {
    is_known = co_await examine_start(lease_, deadline);
  }
  if (!is_known) co_return failure_of(ReplyKind::unknown, "timed out reading the master's INFO");
  answer.kind = ReplyKind::yes;
  answer.text.clear();
  co_return answer;
}

// Renews the key with WAIT. A bare WAIT would prove nothing after a reconnect or a redirect. One
// script has set all keys of an attempt, so the first stands for them all.
Task<NodeReply> Safeguards::await_replica(NodeReply answer, Instant deadline) const {
  const std::shared_ptr<Link> link = lease_.link(0);
  const std::string token = lease_.tokens().at(0);
  Command renew = as_eval({&kExtendScript, {lease_.key}, {token, lease_.resolved.ttl_ms}});
  const Replication wait = replication();
  const LateReply ignore_late;
  const std::uint64_t call_id = link->begin_call();
  const WriteResult written = co_await write(*link->client, std::move(renew), wait, deadline,
                                             ignore_late, DuringDiscovery::send);
  if (written.complete) link->end_call(call_id);

  if (!written.result.reply.is_integer(1)) {
    const bool is_gone = written.result.answered();
    co_return failure_of(ReplyKind::unknown, is_gone ? "the key was lost during the request"
                                                     : written.result.reply.text);
  }
  count_replicas(answer, written, wait);
  co_return answer;
}

// Judges a write that a replica may lack. An earlier answer of the Sentinels would not do: the
// split that has cut the replica off may be more recent.
Task<NodeReply> Safeguards::ask_sentinels(NodeReply answer, Instant deadline) const {
  const std::shared_ptr<Sentinels> sentinels = lease_.context->sentinels(0);
  const bool is_unacknowledged = answer.kind == ReplyKind::unacknowledged;
  const bool can_key_return = write_ != Write::release || known_replicas() > 0;
  if (is_unacknowledged ||
      (lease_.context->deployment().require_sentinel_majority && can_key_return)) {
    // End slightly early, so that the caller sees this error instead of a timeout.
    const Instant until = deadline - lease_.resolved.request_timeout / 20;
    const bool is_confirmed = co_await Sentinels::confirm_master(sentinels, until);
    if (!is_confirmed) co_return failure_of(ReplyKind::unknown, kNobodyConfirms);
  }
  if (may_miss_next_master()) co_return failure_of(ReplyKind::ineligible, kFailingOver);
  if (is_unacknowledged) answer.reprieve = sentinels->earliest_failover();
  co_return answer;
}

}  // namespace holdfast
