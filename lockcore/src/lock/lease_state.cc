#include "lockcore/src/lock/lease_state.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast {

LeaseState::LeaseState(std::shared_ptr<ClientContext> client, std::string lock_key,
                       const FullLockOptions& lock_options, std::uint64_t id)
    : context(std::move(client)),
      options(lock_options),
      resolved(options, context->endpoints().size()),
      key(std::move(lock_key)),
      counter_key(options.fencing ? fence_key(key) : std::string()),
      queue(options.wake == Wake::publish ? queue_key(key) : std::string()),
      acquisition(id),
      tokens_(env()),
      connections_(*context, options.replicas > 0),
      votes_(node_count(), resolved.quorum),
      changed_(env()) {}

LeaseState::~LeaseState() {
  if (phase_ != Phase::acquiring) context->remove_lease(entry_);
}

LockEvent LeaseState::held_event(LockEvent::Kind kind) const {
  LockEvent held = event(kind, env().now());
  held.elapsed = held.at - acquired_at_;
  held.lease = resolved.ttl;
  return held;
}

void LeaseState::emit_if_validity_moved(Instant before, std::size_t node, Instant now) const {
  if (!is_active() || valid_until_ == before) return;
  LockEvent moved = token_event(LockEvent::Kind::valid_until_moved, now);
  moved.node = static_cast<std::uint32_t>(node);
  moved.valid_until = valid_until_;
  emit(moved);
}

void LeaseState::begin_attempt(Instant now) {
  votes_.clear();
  breaks_ = context->breaks();
  emit(token_event(LockEvent::Kind::attempt_sent, now));
}

void LeaseState::take_over(const Ticket& ticket) {
  previous_token_ = ticket.token;
  receipt_ = receipt_key(key, holder_id(ticket.token));
  // Only a lock with fencing compares the number with the counter.
  if (options.fencing) fencing_token_ = ticket.fencing_token;
}

void LeaseState::mark_acquired(Instant sent, Instant checked) noexcept {
  mark_renewed(sent);
  acquired_at_ = checked;
}

void LeaseState::activate() {
  HOLDFAST_CHECK(phase_ == Phase::acquiring);
  phase_ = Phase::active;
  valid_until_ = votes_.valid_until();
  context->add_lease(entry_);
  start_hold_limits(options, acquired_at_);
}

void LeaseState::enable_loss_notification() {
  notifies_loss_ = true;
  if (loss_) notify_loss();
}

void LeaseState::start_hold_limits(const LockOptions& limits, Instant now) {
  min_hold_until_ = now + limits.min_hold;
  if (limits.max_hold) max_hold_until_ = now + *limits.max_hold;
  changed_.notify();
}

bool LeaseState::check_valid(Instant now) {
  if (now >= valid_until_) lose(LossReason::expired);
  return is_active();
}

bool LeaseState::confirm(std::size_t node, std::uint64_t round, Instant sent, Instant now) {
  if (phase_ != Phase::acquiring && !check_valid(now)) return false;
  const Instant until = sent + resolved.ttl - resolved.drift;
  if (votes_.confirm(node, round, until, context->servers().incarnation(node))) {
    connections_.mark_confirmed(node);
    if (is_active()) valid_until_ = std::max(valid_until_, votes_.valid_until());
  }
  return true;
}

bool LeaseState::grant_reprieve(Instant sent, Instant failover, Instant now) {
  if (failover <= now || !check_valid(now)) return false;
  const bool had_one = reprieve().has_value();
  valid_until_ = std::max(valid_until_, std::min(sent + resolved.ttl, failover) - resolved.drift);
  return !had_one && reprieve();
}

std::optional<Instant> LeaseState::reprieve() const noexcept {
  if (!is_active() || valid_until_ <= votes_.valid_until()) return std::nullopt;
  return valid_until_;
}

void LeaseState::end_reprieve(Instant now) {
  const Instant before = std::exchange(valid_until_, std::max(now, votes_.valid_until()));
  if (check_valid(now)) emit_if_validity_moved(before, 0, now);
  changed_.notify();
}

void LeaseState::deny(std::size_t node, bool foreign, std::uint64_t round, Instant now) {
  if (phase_ != Phase::acquiring && !check_valid(now)) return;
  votes_.deny(node, foreign, round);
  if (!is_active()) return;
  if (const auto reason = votes_.loss()) return lose(*reason);
  shorten_validity(now);
}

void LeaseState::shorten_validity(Instant now) {
  const Instant until = votes_.valid_until();
  if (until <= now) return lose(LossReason::quorum_lost);
  valid_until_ = until;
}

bool LeaseState::consume_reconnects() noexcept {
  bool reconnected = false;
  for (std::size_t node = 0; node < node_count(); ++node) {
    if (votes_.has_confirmed(node) && connections_.consume_reconnect(node)) reconnected = true;
  }
  return reconnected;
}

bool LeaseState::consume_breaks() noexcept {
  const bool is_resting = connections_.uses_wait() && !connections_.is_borrowed();
  const bool watches = context->has_safeguards() || (is_resting && options.watchdog);
  return std::exchange(breaks_, context->breaks()) != context->breaks() && watches;
}

bool LeaseState::server_changed() const noexcept {
  for (std::size_t node = 0; node < node_count(); ++node) {
    if (votes_.is_stale(node, context->servers().incarnation(node))) return true;
  }
  return false;
}

void LeaseState::revoke_stale_votes(Instant now) {
  for (std::size_t node = 0; node < node_count() && check_valid(now); ++node) {
    const std::uint64_t incarnation = context->servers().incarnation(node);
    if (resolved.durable_nodes) {
      votes_.carry_over(node, incarnation);
    } else if (votes_.is_stale(node, incarnation)) {
      const Instant before = valid_until_;
      votes_.revoke(node);
      shorten_validity(now);
      emit_if_validity_moved(before, node, now);
    }
  }
}

AttemptToken LeaseState::begin_repair(std::size_t node, std::uint64_t round) {
  votes_.begin_repair(node, round);
  return tokens_.next_repair(node);
}

bool LeaseState::end(LossReason reason) noexcept {
  if (!is_active()) return false;
  phase_ = Phase::ended;
  loss_ = reason;
  return true;
}

void LeaseState::lose(LossReason reason) {
  if (end(reason) && notifies_loss_) notify_loss();
}

void LeaseState::notify_loss() {
  LockEvent lost = held_event(LockEvent::Kind::lost);
  lost.token = token().text();
  lost.loss_reason = *loss_;
  emit(lost);
  lost_.request_stop();
  changed_.notify();
}

void LeaseState::abandon() {
  abandoned_ = end(LossReason::released);
  if (abandoned_ && context->is_env_alive()) changed_.notify();
}

// Counts as a release that is over, so that neither release() nor a late reply deletes the key.
std::optional<std::string> LeaseState::hand_over() {
  if (!check_valid()) return {};
  begin_release();
  release_outcome_ = ReleaseOutcome::not_owner;
  connections_.retire();
  return Ticket{token().text(), fencing_token_, Ticket::hash_of(key)}.text();
}

void LeaseState::begin_release() {
  emit(held_event(LockEvent::Kind::release_called));
  release_called_ = true;
  release_error_.clear();  // Discard errors from the cleanup of failed attempts.
  end(LossReason::released);
  changed_.notify();
}

void LeaseState::finish_release(ReleaseOutcome outcome, std::string_view text) {
  if (outcome == ReleaseOutcome::unknown && !release_error_.empty()) text = release_error_;
  release_outcome_ = outcome;
  LockEvent released = token_event(LockEvent::Kind::released, env().now());
  released.release_outcome = outcome;
  released.text = text;
  emit(released);
  changed_.notify();
}

}  // namespace holdfast
