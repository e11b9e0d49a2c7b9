#include "lockcore/src/lock/safeguards.h"

#include <utility>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/redis/master_connection.h"

namespace holdfast {

namespace {

constexpr const char* kNobodyConfirms =
    "no replica has confirmed the lock, and no majority of the Sentinels replies and reaches the "
    "master; restore them, or set require_sentinel_majority = false";

NodeReply failure_of(ReplyKind kind, std::string text) {
  return {.kind = kind, .text = std::move(text)};
}

}  // namespace

const Replication& Safeguards::configured() const {
  return is_renewal_ ? lease_.resolved.on_renewal : lease_.resolved.on_acquire;
}

const MasterFacts& Safeguards::facts(std::size_t node) const {
  return lease_.context->facts(lease_.context->master_of(node, lease_.key));
}

// Returns true if wait_for_replica decides whether this write needs WAIT.
bool Safeguards::may_await_replica() const {
  return lease_.context->deployment().wait_for_replica && lease_.options.replicas == 0 &&
         lease_.node_count() == 1 && (!is_renewal_ || lease_.options.confirm_renewals);
}

// A master that is cut off hears nothing from its replicas either. Where a majority watches them,
// only that majority can declare them dead.
bool Safeguards::has_live_replica() const {
  const ClientContext& context = *lease_.context;
  const MasterFacts::Replicas replicas = facts(0).replicas();
  if (replicas == MasterFacts::Replicas::none) return false;
  if (const auto sentinels = context.sentinels(0)) return !sentinels->are_replicas_down();
  return replicas == MasterFacts::Replicas::online ||
         (context.is_cluster() && context.slots()->has_replica(context.slots()->owner(lease_.key)));
}

Replication Safeguards::replication() const {
  if (may_await_replica() && has_live_replica()) return {1, lease_.resolved.on_acquire.timeout_ms};
  return configured();
}

FailoverStage Safeguards::failover(Duration max_age) const {
  const ClientContext& context = *lease_.context;
  const bool watches = context.deployment().wait_for_failover && lease_.node_count() == 1;
  const auto sentinels = watches ? context.sentinels(0) : nullptr;
  return sentinels ? sentinels->failover(max_age) : FailoverStage::none;
}

bool Safeguards::may_miss_next_master() const {
  return failover(Sentinels::kEpochSpreadsWithin) == FailoverStage::promoting;
}

// Before the write is sent, an old fact does not count, because only sending refreshes it.
std::optional<NodeReply> Safeguards::find_objection(std::size_t node, bool is_sent) const {
  const ClientContext& context = *lease_.context;
  const DeploymentOptions& deployment = context.deployment();
  const ReplyKind kind = is_sent ? ReplyKind::ineligible : ReplyKind::refused;
  const FailoverStage stage =
      failover(is_sent ? Sentinels::kEpochSpreadsWithin : Sentinels::kAnswerTtl);
  if (is_renewal_ ? stage == FailoverStage::promoting : stage != FailoverStage::none) {
    return failure_of(kind, "a Sentinel reports a failover in progress (wait_for_failover)");
  }
  if (is_renewal_) return std::nullopt;

  const MasterFacts& master = facts(node);
  const Instant now = lease_.env().now();
  if (deployment.require_noeviction && !master.eviction().empty() &&
      (is_sent || master.is_fresh(now, Link::kIdentityTtl))) {
    NodeReply refusal = failure_of(kind, master.eviction() + ", or set require_noeviction = false");
    refusal.is_permanent = true;
    return refusal;
  }

  // A take-over succeeds only if the key has survived.
  const std::optional<Instant> restart = master.restarted_at();
  if (!restart || !waits_after_restart(deployment, lease_.node_count()) || lease_.is_taken_over()) {
    return std::nullopt;
  }
  const auto left =
      std::chrono::ceil<std::chrono::seconds>(*restart + context.longest_lease() - now);
  if (left <= Duration::zero()) return std::nullopt;
  lease_.context->warn(context.endpoints()[node].name +
                       " has restarted, so no lock is granted until the leases that it may have "
                       "lost are over; if it loses no write, set durable_nodes = true");
  NodeReply refusal =
      failure_of(kind, "has restarted, and a lease that it has lost may be valid for another " +
                           std::to_string(left.count()) +
                           " s; wait, or set durable_nodes = true or wait_after_restart = false");
  refusal.awaits_expiry = true;
  return refusal;
}

std::optional<NodeReply> Safeguards::refuse_early(std::size_t node) const {
  if (is_renewal_ || !lease_.context->has_safeguards()) return std::nullopt;
  return find_objection(node, /*is_sent=*/false);
}

bool Safeguards::applies_to(const NodeReply& answer) const {
  if (answer.kind == ReplyKind::unacknowledged) return may_await_replica();
  return answer.kind == ReplyKind::yes && lease_.context->has_safeguards();
}

bool Safeguards::must_meet_master(const NodeReply& answer) const {
  const ClientContext& context = *lease_.context;
  return answer.kind == ReplyKind::foreign && !is_renewal_ && context.is_cluster() &&
         waits_after_restart(context.deployment(), lease_.node_count());
}

void Safeguards::reveal_outage(NodeReply& answer) const {
  if (answer.kind != ReplyKind::foreign || is_renewal_ || lease_.is_taken_over()) return;
  const ClientContext& context = *lease_.context;
  if (!context.deployment().require_sentinel_majority || lease_.node_count() > 1) return;

  const auto sentinels = context.sentinels(0);
  const bool has_replica = facts(0).replicas() == MasterFacts::Replicas::online;
  if (sentinels && sentinels->lacks_majority() && !has_replica) {
    answer = failure_of(ReplyKind::refused, kNobodyConfirms);
  }
}

void Safeguards::reject_without_wait(NodeReply& answer, const std::string& error) const {
  const char* const fix =
      lease_.options.replicas > 0 ? "remove the option `replicas`" : "set wait_for_replica = false";
  answer = failure_of(ReplyKind::ineligible,
                      "no replica can confirm the lock, because WAIT failed with \"" + error +
                          "\"; allow WAIT, or " + fix);
  answer.is_permanent = true;
}

Task<NodeReply> Safeguards::judge(std::size_t node, NodeReply answer, Instant deadline,
                                  const ResendGuard& guard) const {
  ClientContext& context = *lease_.context;
  const std::shared_ptr<Link> link = lease_.link(node);
  const std::uint64_t connection = link->client->generation();

  // The replica may have died. The next write must know that, even if this one is out of time.
  const bool has_waited_in_vain = answer.kind == ReplyKind::unacknowledged;
  if (has_waited_in_vain || context.is_cluster()) {
    const Instant until = lease_.env().now() + lease_.resolved.request_timeout;
    const bool is_known =
        co_await inspect_master(context, node, lease_.key, *link, has_waited_in_vain, until);
    if (has_waited_in_vain && (!is_known || has_live_replica())) co_return answer;
    if (!is_known) co_return failure_of(ReplyKind::unknown, "timed out reading the master's INFO");
    answer.kind = ReplyKind::yes;
    answer.text.clear();
  }
  if (auto objection = find_objection(node, /*is_sent=*/true)) co_return *std::move(objection);
  if (lease_.node_count() > 1) co_return answer;

  if (answer.acknowledged == 0 && replication().replicas > 0) {
    if (!guard.may_send()) co_return failure_of(ReplyKind::unknown, "the call has ended");
    answer = co_await await_replica(std::move(answer), deadline);
  } else if (answer.acknowledged == 0 && context.sentinels(0) != nullptr &&
             context.deployment().require_sentinel_majority) {
    answer = co_await await_majority(std::move(answer), deadline);
  }
  if (answer.kind != ReplyKind::yes || context.sentinels(0) == nullptr) co_return answer;

  // What the Sentinels have said meanwhile must be about the server that has the key.
  const auto& client = static_cast<const MasterConnection&>(*link->client);
  if (!client.is_on_master() || client.generation() != connection) {
    co_return failure_of(ReplyKind::unknown, "the master has changed during the request");
  }
  co_return find_objection(node, /*is_sent=*/true).value_or(std::move(answer));
}

// Renews the key with WAIT. A bare WAIT would prove nothing after a reconnect or a redirect. One
// script has set all keys of an attempt, so the first stands for them all.
Task<NodeReply> Safeguards::await_replica(NodeReply answer, Instant deadline) const {
  const std::shared_ptr<Link> link = lease_.link(0);
  const std::string token = lease_.tokens().at(0);
  Command renew = as_eval({&kExtendScript, {lease_.key}, {token, lease_.resolved.ttl_ms}});
  const LateReply ignore_late;
  const std::uint64_t call_id = link->begin_call();
  const WriteResult written = co_await write(*link->client, std::move(renew), replication(),
                                             deadline, ignore_late, DuringDiscovery::send);
  if (written.complete) link->end_call(call_id);

  answer.acknowledged = written.acknowledged;
  if (!written.result.reply.is_integer(1)) {
    const bool is_gone = written.result.answered();
    answer = failure_of(ReplyKind::unknown, is_gone ? "the key was lost during the request"
                                                    : written.result.reply.text);
  } else if (!written.wait_error.empty()) {
    reject_without_wait(answer, written.wait_error);
  } else if (written.acknowledged == 0) {
    answer = failure_of(ReplyKind::unacknowledged, "0 of 1 replicas confirmed");
  }
  co_return answer;
}

// An earlier answer would not do: the split that has cut the replicas off may be more recent.
Task<NodeReply> Safeguards::await_majority(NodeReply answer, Instant deadline) const {
  // End slightly early, so that the caller sees this error instead of a timeout.
  const Instant until = deadline - lease_.resolved.request_timeout / 20;
  const bool is_confirmed = co_await Sentinels::confirm_master(lease_.context->sentinels(0), until);
  if (is_confirmed) co_return answer;
  co_return failure_of(ReplyKind::unknown, kNobodyConfirms);
}

}  // namespace holdfast
