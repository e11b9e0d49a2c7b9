// The state of one key's acquisition, shared by the acquire call, requests in flight, the watchdog,
// the release and the owner's Lease.
//
// A lease moves through three phases and never goes back: acquiring, active, ended. It ends when it
// is lost, released, handed over or abandoned.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "lockcore/src/lock/attempt_token.h"
#include "lockcore/src/lock/client_context.h"
#include "lockcore/src/lock/lease_connections.h"
#include "lockcore/src/lock/node_votes.h"
#include "lockcore/src/lock/resolved_options.h"
#include "lockcore/src/lock/ticket.h"

namespace holdfast {

class LeaseState {
 public:
  LeaseState(std::shared_ptr<ClientContext> client, std::string lock_key,
             const FullLockOptions& lock_options, std::uint64_t id);
  ~LeaseState();

  const std::shared_ptr<ClientContext> context;
  const FullLockOptions options;
  const ResolvedOptions resolved;
  const std::string key;
  const std::string counter_key;  // Empty without fencing.
  const std::string queue;        // The key of the waiters' queue. Empty with Wake::poll.
  const std::uint64_t acquisition;

  Env& env() const noexcept { return context->env(); }
  std::size_t node_count() const noexcept { return connections_.size(); }
  LeaseConnections& connections() noexcept { return connections_; }
  const std::shared_ptr<Link>& link(std::size_t node) const { return connections_.link(node); }
  NodeTokens& tokens() noexcept { return tokens_; }
  const AttemptToken& token() const noexcept { return tokens_.current(); }
  const NodeVotes& votes() const noexcept { return votes_; }
  // Returns the signal that wakes the watchdog and any caller waiting on this lease.
  Signal& changed() noexcept { return changed_; }

  LockEvent event(LockEvent::Kind kind, Instant at) const {
    return LockEvent{.kind = kind, .acquisition = acquisition, .at = at, .key = key};
  }
  LockEvent token_event(LockEvent::Kind kind, Instant at) const {
    return LockEvent{kind, acquisition, at, key, token().text()};
  }
  // Returns an event for the current time that includes the ttl and the time held so far.
  LockEvent held_event(LockEvent::Kind kind) const;
  void emit(const LockEvent& lock_event) const { context->observer().on_event(lock_event); }
  void emit_if_validity_moved(Instant before, std::size_t node, Instant now) const;

  // Discards the votes of the previous attempt and emits attempt_sent.
  void begin_attempt(Instant now);
  void set_fencing_token(std::int64_t number) noexcept { fencing_token_ = number; }
  bool uses_fencing_clock() const noexcept { return options.fencing && options.fencing_clock; }
  // Makes the attempts replace the key of the ticket's sender, instead of creating one.
  void take_over(const Ticket& ticket);
  bool is_taken_over() const noexcept { return !previous_token_.empty(); }
  const std::string& previous_token() const noexcept { return previous_token_; }
  // Returns the key that records what became of the ticket, or "" without a ticket.
  const std::string& receipt() const noexcept { return receipt_; }
  // Implements Lease::mark_done().
  bool mark_done() noexcept { return is_done_ = is_taken_over(); }
  bool is_done() const noexcept { return is_done_; }
  // A lease is contended if its previous attempt found the lock taken.
  bool is_contended() const noexcept { return contended_; }
  void set_contended(bool contended) noexcept { contended_ = contended; }
  // Records when the successful attempt was sent and when its validity was checked.
  void mark_acquired(Instant sent, Instant checked) noexcept;
  // Starts the validity window. A loss is not reported until enable_loss_notification(), so that
  // the `lost` event cannot precede the `acquired` event.
  void activate();
  void enable_loss_notification();
  // Starts the min_hold and max_hold periods of `limits` at `now`.
  void start_hold_limits(const LockOptions& limits, Instant now);

  bool is_active() const noexcept { return phase_ == Phase::active; }
  bool has_ended() const noexcept { return phase_ == Phase::ended; }
  bool is_abandoned() const noexcept { return abandoned_; }
  Instant valid_until() const noexcept { return valid_until_; }
  Instant min_hold_until() const noexcept { return min_hold_until_; }
  Instant max_hold_until() const noexcept { return max_hold_until_; }
  std::int64_t fencing_token() const noexcept { return fencing_token_; }
  std::optional<LossReason> loss() const noexcept { return loss_; }
  std::stop_token lost_token() const noexcept { return lost_.get_token(); }
  // Ends the lease if it has expired. Returns true if it is still active.
  bool check_valid(Instant now);
  bool check_valid() { return is_active() && check_valid(env().now()); }

  // Records that `node` set or extended the key with a command submitted at `sent`. Returns false
  // if the lease has already ended.
  bool confirm(std::size_t node, std::uint64_t round, Instant sent, Instant now);
  // Keeps the lease valid for a renewal that was sent at `sent` and that no replica has confirmed,
  // but not beyond `failover`. Returns true if the lease did not rest on a reprieve before.
  bool grant_reprieve(Instant sent, Instant failover, Instant now);
  // Returns the end of the reprieve if the lease rests on one.
  std::optional<Instant> reprieve() const noexcept;
  // Falls back to the last confirmed write. This can end the lease.
  void end_reprieve(Instant now);
  // Records that `node` does not hold the token. Ends the lease if that breaks the quorum.
  void deny(std::size_t node, bool foreign, std::uint64_t round, Instant now);
  // Returns true once after a node that confirmed the key has reconnected.
  bool consume_reconnects() noexcept;
  // Returns true once after a connection of the client has broken. Without safeguards, that counts
  // only for a renewed lease that uses WAIT and has no connection of its own to watch.
  bool consume_breaks() noexcept;
  // Returns true if a server that confirmed the key has since been restarted or replaced.
  bool server_changed() const noexcept;
  // Revokes the votes of restarted servers, unless nodes are durable. This can end the lease.
  void revoke_stale_votes(Instant now);

  void begin_renewal() noexcept { votes_.next_round(); }
  void mark_renewed(Instant sent) noexcept { next_renewal_ = sent + resolved.renew_interval; }
  Instant next_renewal() const noexcept { return next_renewal_; }
  bool may_repair(std::uint64_t round) const noexcept {
    return is_active() && resolved.repair && votes_.may_repair(round);
  }
  // Returns the token with which to restore the key on `node`.
  AttemptToken begin_repair(std::size_t node, std::uint64_t round);
  void confirm_repair(std::size_t node, std::uint64_t round) { votes_.confirm_repair(node, round); }

  // Passes extend() calls to the watchdog. Each call takes the next ticket and waits for it.
  struct ExtendRequests {
    std::uint64_t requested = 0;
    std::uint64_t completed = 0;
    bool succeeded = false;  // The result for ticket `completed`.
  };
  ExtendRequests& extends() noexcept { return extends_; }

  // Ends an active lease and notifies the owner.
  void lose(LossReason reason);
  // Called when the Lease is destroyed. Ends the lease and lets the watchdog exit.
  void abandon();
  // If the lease is still active at this point, the Env is being destroyed. Ending the lease keeps
  // a surviving Lease from using the Env.
  void on_watchdog_exit() noexcept { end(LossReason::released); }

  // Implements Lease::hand_over().
  std::optional<std::string> hand_over();

  // Lets the release skip the replicas, unless a failover is in progress.
  void hurry_release() noexcept { is_release_hurried_ = true; }
  bool is_release_hurried() const noexcept { return is_release_hurried_; }
  void begin_release();
  // Stores a node's error. It replaces the `text` of finish_release() if the outcome is unknown.
  void set_release_error(std::string error) { release_error_ = std::move(error); }
  void finish_release(ReleaseOutcome outcome, std::string_view text);
  bool release_called() const noexcept { return release_called_; }
  std::optional<ReleaseOutcome> release_outcome() const noexcept { return release_outcome_; }

 private:
  enum class Phase : std::uint8_t { acquiring, active, ended };
  bool end(LossReason reason) noexcept;  // Returns false if the lease was not active.
  void notify_loss();
  void shorten_validity(Instant now);

  NodeTokens tokens_;
  LeaseConnections connections_;
  NodeVotes votes_;
  Signal changed_;
  ClientContext::LeaseEntry entry_{changed_};
  std::stop_source lost_;
  ExtendRequests extends_;
  Instant acquired_at_{};
  Instant valid_until_ = Validity::kNever;
  Instant next_renewal_{};
  Instant min_hold_until_{};
  Instant max_hold_until_ = Instant::max();
  std::uint64_t breaks_ = 0;  // ClientContext::breaks() when the lease last looked.
  std::int64_t fencing_token_ = 0;
  std::string previous_token_;
  std::string receipt_;
  std::string release_error_;
  std::optional<ReleaseOutcome> release_outcome_;
  std::optional<LossReason> loss_;
  Phase phase_ = Phase::acquiring;
  bool contended_ = false;
  bool is_done_ = false;
  bool notifies_loss_ = false;
  bool abandoned_ = false;
  bool release_called_ = false;
  bool is_release_hurried_ = false;
};

using LeaseStates = detail::PooledVector<std::shared_ptr<LeaseState>>;

}  // namespace holdfast
