#include "lockcore/src/lock/retry_policy.h"

#include <algorithm>
#include <functional>
#include <span>

namespace holdfast {

namespace {

std::string_view describe_vote(const std::optional<Vote<NodeReply>>& vote) {
  if (!vote) return "no reply";
  const NodeReply& reply = vote->value;
  if (reply.kind == ReplyKind::yes) return "yes";
  if (reply.kind == ReplyKind::foreign) return "held by another owner";
  if (reply.kind == ReplyKind::absent) return "absent";
  return reply.text.empty() ? std::string_view("unknown") : reply.text;
}

bool is_script_error(const NodeReply& reply) {
  return reply.kind == ReplyKind::unknown && is_redis_error(reply.text);
}

bool is_refusal(const NodeReply& reply) {
  return reply.kind == ReplyKind::refused || reply.kind == ReplyKind::ineligible ||
         is_script_error(reply);
}

// Returns true if access is denied, if a Redis Cluster or a proxy cannot serve this kind of lock,
// if the fencing counter holds unrelated data or too large a number, or if a safeguard says so.
bool is_permanent_failure(const NodeReply& reply) {
  const std::string& text = reply.text;
  if (reply.is_permanent || text == kClusterInQuorum || text == kClusterNotDurable ||
      text == kNotACluster || text == kMayBeProxy || text.starts_with("CROSSSLOT ")) {
    return true;
  }
  if (!is_script_error(reply)) return reply.kind == ReplyKind::refused && is_permanent_error(text);
  return is_access_denied(text) || text.find("WRONGTYPE ") != text.npos ||
         text.find("value is not an integer") != text.npos ||
         text.find("would overflow") != text.npos ||
         text.find("fencing counter is too large") != text.npos;
}

}  // namespace

std::optional<std::size_t> AttemptResult::taken_key() const {
  for (const auto& vote : tally.votes) {
    if (vote && vote->value.kind == ReplyKind::foreign) return vote->value.key_index;
  }
  return std::nullopt;
}

bool AttemptResult::is_permanent() const {
  return tally.count_if(is_permanent_failure) > tally.spare();
}

AcquireOutcome AttemptResult::outcome_for_waiting() const {
  const bool awaits_expiry = tally.count_if(std::mem_fn(&NodeReply::awaits_expiry)) > 0;
  return awaits_expiry ? AcquireOutcome::taken : outcome;
}

std::string AttemptResult::describe(const std::vector<Endpoint>& endpoints) const {
  std::string text;
  if (outcome == AcquireOutcome::too_late) text = "too little validity was left; ";
  for (std::size_t node = 0; node < tally.votes.size(); ++node) {
    if (node > 0) text += "; ";
    text.append(endpoints[node].name).append(": ").append(describe_vote(tally.votes[node]));
  }
  if (timeout) text += describe_timeout(*timeout);
  return text;
}

AcquireOutcome classify_failure(const Tally<NodeReply>& tally) {
  const auto count = [&](ReplyKind kind) {
    return tally.count_if([kind](const NodeReply& reply) { return reply.kind == kind; });
  };
  if (count(ReplyKind::unacknowledged) + count(ReplyKind::unconfirmable) > tally.spare()) {
    return AcquireOutcome::no_replica_ack;
  }
  const std::size_t foreign = count(ReplyKind::foreign);
  if (foreign > tally.spare()) return AcquireOutcome::taken;
  if (foreign + tally.count_if(is_refusal) > tally.spare()) return AcquireOutcome::refused;
  return AcquireOutcome::unreachable;
}

bool RetryPolicy::should_retry(const AttemptResult& last, Instant now) {
  outage_.record(last.outcome_for_waiting(), now);
  return now < std::min(deadline_, outage_deadline(outage_)) && !last.is_permanent();
}

Instant RetryPolicy::outage_deadline(const OutageWindow& window) const noexcept {
  if (!timeout_ || !window.first_failure) return Instant::max();
  const Instant start = std::max(*window.first_failure, called_);
  return start > Instant::max() - *timeout_ ? Instant::max() : start + *timeout_;
}

bool RetryPolicy::is_timed_out(const OutageWindow& window, Instant now) const noexcept {
  return now >= outage_deadline(window) &&
         window.last_failure > std::max(*window.first_failure, called_);
}

std::uint64_t random_number(Env& env) {
  std::uint64_t number = 0;
  env.random(std::as_writable_bytes(std::span(&number, 1)));
  return number;
}

Instant next_attempt_time(Env& env, const LockOptions& options, Instant deadline) {
  const Duration delay = jittered(options.retry, options.retry_jitter, random_number(env));
  return std::min(env.now() + delay, deadline);
}

}  // namespace holdfast
