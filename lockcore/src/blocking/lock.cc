#include <algorithm>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include <holdfast/lock.h>

#include "lockcore/src/blocking/client_core.h"
#include "lockcore/src/blocking/thread_queue.h"
#include "lockcore/src/lock/resolved_options.h"
#include "lockcore/src/lock/ticket.h"

namespace holdfast {

using detail::AcquireDeadline;
using detail::Confirmation;
using detail::describe_error;
using detail::kGuardOwner;
using detail::LockState;
using detail::QueuedThread;
using detail::this_thread;

namespace {

LockErrc code_of(AcquireOutcome outcome) {
  switch (outcome) {
    case AcquireOutcome::acquired:
    case AcquireOutcome::taken:
      return LockErrc::taken;
    case AcquireOutcome::too_late:
      return LockErrc::too_late;
    case AcquireOutcome::no_replica_ack:
      return LockErrc::no_replica_ack;
    case AcquireOutcome::unreachable:
      return LockErrc::unreachable;
    case AcquireOutcome::refused:
      return LockErrc::refused;
    case AcquireOutcome::cancelled:
      return LockErrc::cancelled;
    case AcquireOutcome::invalid:
      return LockErrc::invalid;
  }
  return LockErrc::invalid;
}

// The result of one lock() or try_lock*() call.
struct Outcome {
  AcquireOutcome outcome = AcquireOutcome::cancelled;
  std::string text = {};
  std::error_code code = {};  // The code for LockError. Unset on success.
  TakeOverOutcome take_over = TakeOverOutcome::try_later;
  bool is_permanent = false;

  bool acquired() const noexcept { return outcome == AcquireOutcome::acquired; }
};

Outcome failed(AcquireOutcome outcome, std::string text) {
  return {outcome, std::move(text), code_of(outcome)};
}

const Outcome& forked_outcome() {
  static const Outcome outcome{AcquireOutcome::cancelled,
                               "a Client cannot be used after fork(); create a new one",
                               LockErrc::forked};
  return outcome;
}

Outcome self_deadlock(const char* text) {
  return {AcquireOutcome::taken, text, make_error_code(std::errc::resource_deadlock_would_occur)};
}

Outcome closed_outcome() {
  return {AcquireOutcome::cancelled, "the client was destroyed", LockErrc::closed};
}

Outcome stopped_outcome() { return failed(AcquireOutcome::cancelled, "a stop was requested"); }

bool owned_by_caller(const LockState& state) { return state.owner == this_thread(); }
// Returns true if a thread owns this Lock or is queued for it.
bool is_busy(const LockState& state) { return state.owner != 0 || !state.waiters.empty(); }

// Returns the outcome for a thread that timed out in the queue. If the thread ahead is still
// acquiring, its last failure (such as `unreachable`) is more accurate than `taken`.
Outcome queue_timeout_outcome(const LockState& state) {
  if (state.acquired) {
    return failed(AcquireOutcome::taken, state.owner == kGuardOwner
                                             ? "a LockGuard holds this Lock"
                                             : "another thread holds this Lock");
  }
  const std::string text = "another thread is acquiring this Lock";
  const std::optional<detail::FailedAttempt>& last = state.last_failure;
  if (!last) return failed(AcquireOutcome::taken, text);
  return failed(last->outcome, text + "; its last attempt failed: " + last->text);
}

// Returns true if this thread holds one of the keys through another Lock. Briefly unlocks `lock`.
bool holds_any(LockState& state, std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  const bool has_key = state.core->has_any(state.keys, this_thread());
  lock.lock();
  return has_key;
}

// Requires state.mutex.
void set_owner(LockState& state, std::uint64_t thread) {
  state.owner = thread;
  state.has_ticket = state.is_job_done = false;
  state.holder_id.clear();
  state.loss.reset();
  state.lost = std::stop_source(std::nostopstate);
}

// Waits until this thread is the local owner of the Lock. Returns nothing if the caller must now
// acquire the keys in Redis, and otherwise the final outcome. `lock` must hold state.mutex.
std::optional<Outcome> enter(LockState& state, std::unique_lock<std::mutex>& lock,
                             const AcquireDeadline& deadline, const std::stop_token& stop) {
  if (stop.stop_requested()) return stopped_outcome();
  if (owned_by_caller(state) && state.recursive) {
    if (state.left() == Duration::zero()) {
      return failed(AcquireOutcome::too_late,
                    "the lease of the outer critical section has expired");
    }
    ++state.nesting;
    return Outcome{AcquireOutcome::acquired};
  }
  if (owned_by_caller(state)) return self_deadlock("this thread already holds it");
  if (is_busy(state)) {
    QueuedThread queued(state);
    // The thread ahead may be waiting for a key that this thread holds, which would deadlock.
    if (deadline.wait_left() > Duration::zero() && holds_any(state, lock)) {
      return self_deadlock("this thread already holds it through another Lock");
    }
    if (!queued.await(lock, deadline, stop)) {
      return stop.stop_requested() ? stopped_outcome() : queue_timeout_outcome(state);
    }
  } else {
    state.last_failure.reset();
  }
  if (state.owner != 0) return closed_outcome();
  set_owner(state, this_thread());
  return {};
}

// Passes local ownership to a displaced thread or to the next queued one. Requires state.mutex.
void pass_on(LockState& state) {
  state.owner = 0;
  state.acquired = false;
  if (state.displaced != 0) set_owner(state, std::exchange(state.displaced, 0));
  if (!state.waiters.empty()) state.waiters.front()->notify_one();
}

// Gives up local ownership after the Lock was held.
void leave(LockState& state) {
  const std::lock_guard lock(state.mutex);
  ++state.unlocks;
  pass_on(state);
}

std::uint64_t count_unlocks(LockState& state) {
  const std::lock_guard lock(state.mutex);
  return state.unlocks;
}

// Gives up local ownership after a failed acquire, unless a take_over() has it by now.
void withdraw(LockState& state) {
  const std::lock_guard lock(state.mutex);
  if (std::exchange(state.displaced, 0) == 0) pass_on(state);
}

// Acquires the keys in Redis. The calling thread must be the local owner.
Outcome acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
                const std::stop_token& stop, AcquireDeadline& deadline) {
  AcquireResult result;
  if (!state->core->acquire(state, options, stop, deadline, result)) {
    if (state->core->forked()) return forked_outcome();
    return closed_outcome();
  }
  if (result.outcome == AcquireOutcome::cancelled) {
    return stop.stop_requested() ? stopped_outcome() : closed_outcome();
  }
  Outcome outcome{result.outcome, std::move(result.text)};
  outcome.take_over = result.take_over;
  outcome.is_permanent = result.is_permanent;
  if (!outcome.acquired()) outcome.code = code_of(result.outcome);
  if (state->self_deadlock) {
    outcome.code = std::make_error_code(std::errc::resource_deadlock_would_occur);
  }
  return outcome;
}

// Takes local ownership, then acquires the keys in Redis. Both steps share `options.wait`.
Outcome enter_and_acquire(const std::shared_ptr<LockState>& state, LockOptions options,
                          const std::stop_token& stop) {
  if (state->core->forked()) return forked_outcome();
  AcquireDeadline deadline(*state, options);
  std::unique_lock lock(state->mutex);
  std::optional<Outcome> outcome = enter(*state, lock, deadline, stop);
  while (!outcome) {
    lock.unlock();
    options.wait = deadline.wait_left();
    // `deadline` enforces this timeout across all queued threads.
    options.unavailable_timeout = Duration::max();
    try {
      outcome = acquire(state, options, stop, deadline);
    } catch (...) {  // Only a simulated client throws here.
      withdraw(*state);
      throw;
    }
    const bool must_queue_again = std::exchange(state->must_queue_again, false);
    if (!outcome->acquired()) withdraw(*state);
    lock.lock();
    if (outcome->acquired()) {
      state->acquired = true;
      state->last_failure.reset();
    }
    if (must_queue_again) outcome = enter(*state, lock, deadline, stop);
  }
  return *std::move(outcome);
}

// Throws for a failure that is the caller's mistake, and that a retry would repeat for ever.
void reject_misuse(const LockState& state, const Outcome& outcome) {
  if (outcome.code == LockErrc::forked ||
      outcome.code == std::errc::resource_deadlock_would_occur) {
    throw LockError(outcome.code, describe_error(state.keys, outcome.text));
  }
}

void reject_fork(const LockState& state) {
  if (state.core->forked()) reject_misuse(state, forked_outcome());
}

// Calls enter_and_acquire() with the time limit `wait`. Throws for misuse.
Outcome acquire_or_fail(const std::shared_ptr<LockState>& state, Duration wait,
                        const std::stop_token& stop) {
  LockOptions options = state->options;
  options.wait = wait;
  Outcome outcome = enter_and_acquire(state, with_wait_limits(options), stop);
  reject_misuse(*state, outcome);
  return outcome;
}

[[noreturn]] void throw_invalid(const LockState& state, std::string_view text) {
  throw LockError(LockErrc::invalid, describe_error(state.keys, text));
}

[[noreturn]] void throw_unlocked(const LockState& state) {
  throw LockError(std::make_error_code(std::errc::operation_not_permitted),
                  describe_error(state.keys, "it is unlocked, so it has no lease; lock it first"));
}

[[noreturn]] void throw_not_owner(const LockState& state) {
  throw LockError(
      std::make_error_code(std::errc::operation_not_permitted),
      describe_error(
          state.keys,
          "this thread does not hold it; use a LockGuard to pass a lock between threads"));
}

bool is_owner(LockState& state) {
  if (state.core->forked()) return false;
  const std::lock_guard lock(state.mutex);
  return owned_by_caller(state);
}

// Undoes one nested lock() of a recursive Lock. Returns false at the outermost level.
bool unlock_nested(LockState& state) {
  if (state.nesting == 0) return false;
  --state.nesting;
  return true;
}

// Releases the keys in Redis, then local ownership. Called by the owner, its guard or ~Lock.
UnlockResult release_leases(const std::shared_ptr<LockState>& state,
                            Confirmation confirmation = Confirmation::in_failover) {
  const bool was_lost = state->valid_until.exchange(LockState::kReleased) == LockState::kExpired;
  UnlockResult result;
  if (!state->core->release(state, state->is_job_done && !was_lost, confirmation, result)) {
    result = {was_lost ? ReleaseOutcome::lost : ReleaseOutcome::unknown, closed_outcome().text};
  }
  for (auto& token : state->fencing_tokens) token = 0;
  leave(*state);
  return result;
}

UnlockResult unlock_guard(const std::shared_ptr<LockState>& state, Confirmation confirmation) {
  if (!state->core->forked()) return release_leases(state, confirmation);
  state->core->executor().leak_after_fork(state);
  return {ReleaseOutcome::unknown, forked_outcome().text};
}

// Removes the loss callback, cancels queued calls to it, and waits for a running call.
void clear_loss_callback(LockState& state) {
  std::shared_ptr<const detail::LossCallback> callback;  // Destroyed after the mutex is unlocked.
  {
    const std::lock_guard lock(state.mutex);
    callback.swap(state.on_lost);
  }
  state.core->executor().cancel_callbacks(&state);
}

// The following functions implement the methods that Lock and LockGuard have in common.

Duration validity_of(LockState& state) noexcept {
  return state.core->forked() ? Duration::zero() : state.left();
}

void require_plain_lock(const LockState& state) {
  if (state.keys.size() == 1 && !state.recursive) return;
  throw_invalid(state, "an all_of() or a recursive() lock cannot be passed to another process");
}

// Unlocks the Lock, whether or not it throws.
std::string hand_over_lease(const std::shared_ptr<LockState>& state) {
  std::string ticket;
  if (state->left() > Duration::zero()) state->core->hand_over(state, ticket);
  if (ticket.empty()) {
    release_leases(state);
    throw LockError(LockErrc::too_late,
                    describe_error(state->keys, "the lease was lost before the hand-over"));
  }
  state->valid_until = LockState::kReleased;
  state->fencing_tokens[0] = 0;
  leave(*state);
  return ticket;
}

// Makes this thread the holder of the Lock, ahead of any thread that is acquiring it. Returns the
// failure if another holder, whose lease must have ended, does not unlock in time.
std::optional<Outcome> enter_with_key(LockState& state, const AcquireDeadline& deadline) {
  std::unique_lock lock(state.mutex);
  if (state.acquired) {
    if (owned_by_caller(state)) return self_deadlock("this thread already holds it");
    QueuedThread queued(state, /*has_key=*/true);
    if (!queued.await(lock, deadline, std::stop_token())) return queue_timeout_outcome(state);
    if (state.acquired) return closed_outcome();
  }
  state.displaced = state.owner;
  set_owner(state, this_thread());
  state.acquired = true;
  return {};
}

ExtendResult extend_leases(const std::shared_ptr<LockState>& state) {
  ExtendResult result;
  if (state->core->extend(state, result)) return result;
  const Outcome failure = state->core->forked() ? forked_outcome() : closed_outcome();
  return {failure.code, failure.text};
}

void release_unused(const std::shared_ptr<LockState>& receiver) {
  UnlockResult ignored;
  receiver->core->release(receiver, /*is_job_done=*/false, Confirmation::in_failover, ignored);
}

// Takes the key over in Redis first, and local ownership only then. The local owner may be waiting
// for the key, which only this ticket can free.
Outcome take_over_lease(const std::shared_ptr<LockState>& state, const LockOptions& options,
                        std::string_view ticket) {
  const AcquireDeadline deadline(*state, options);
  const std::uint64_t earlier_unlocks = count_unlocks(*state);
  const auto receiver = std::make_shared<LockState>(state->core, state->keys, options, false);
  receiver->ticket = ticket;
  Outcome outcome = enter_and_acquire(receiver, options, std::stop_token());
  if (!outcome.acquired()) return outcome;

  if (std::optional<Outcome> failure = enter_with_key(*state, deadline)) {
    release_unused(receiver);
    return *std::move(failure);
  }

  // If another thread has held the Lock during this call, one of the two has lost its key. Only
  // Redis can tell which.
  const bool is_in_doubt = count_unlocks(*state) != earlier_unlocks;
  const auto give_up = [&] {
    release_unused(receiver);
    leave(*state);
  };
  try {
    const bool is_held =
        (!is_in_doubt || extend_leases(receiver)) && receiver->left() > Duration::zero();
    if (is_held && state->core->move(receiver, state)) return outcome;
  } catch (...) {  // Only a simulated client throws here.
    give_up();
    throw;
  }

  give_up();
  if (state->core->closed()) return closed_outcome();
  outcome = failed(AcquireOutcome::too_late, "the lease was lost before this thread got the Lock");
  outcome.take_over = TakeOverOutcome::expired;
  return outcome;
}

std::stop_token loss_token(LockState& state) {
  if (state.core->forked()) return {};
  const std::lock_guard lock(state.mutex);
  if (!state.acquired) throw_unlocked(state);
  if (!state.lost.stop_possible()) {
    state.lost = std::stop_source();
    // The new source has no stop callbacks yet, so it is safe to stop it on this thread.
    if (state.loss) state.lost.request_stop();
  }
  return state.lost.get_token();
}

// Makes a guard the owner in place of the calling thread.
std::shared_ptr<LockState> pass_to_guard(std::shared_ptr<LockState> state) {
  if (!is_owner(*state)) throw_not_owner(*state);
  const std::lock_guard lock(state->mutex);
  state->owner = kGuardOwner;
  return state;
}

void reject_recursive(const LockState& state) {
  if (!state.recursive) return;
  throw_invalid(state,
                "a recursive Lock belongs to one thread, so it cannot have a LockGuard; use "
                "lock() or try_lock_for()");
}

std::int64_t fencing_token_of(const LockState& state, std::optional<std::string_view> key) {
  if (!state.options.fencing) {
    throw_invalid(state, "it has no fencing token; set the option `fencing`");
  }
  if (!key && state.keys.size() > 1) {
    throw_invalid(state, "each of its keys has a fencing token; pass the key");
  }
  const auto found = key ? std::ranges::find(state.keys, *key) : state.keys.begin();
  if (found == state.keys.end()) {
    throw_invalid(state, "'" + std::string(*key) + "' is not one of its keys");
  }

  const auto index = static_cast<std::size_t>(found - state.keys.begin());
  const std::int64_t token = state.fencing_tokens[index];
  if (token == 0) throw_unlocked(state);
  return token;
}

// Returns the reason if an option would be ignored or is of no use, and otherwise "".
std::string_view find_unused_option(const FullLockOptions& options, std::size_t nodes) {
  if (!options.fencing_clock && !options.fencing) return "fencing_clock needs the option `fencing`";
  const bool may_wait = options.replicas > 0 || (options.wait_for_replica && nodes == 1);
  if (!options.confirm_renewals && !may_wait) {
    return "confirm_renewals needs a single node, and the option `replicas` or wait_for_replica";
  }
  if (options.max_hold && *options.max_hold < std::chrono::milliseconds(1)) {
    return "max_hold must be at least 1 ms, because a round trip to Redis would use it up";
  }
  if (options.max_hold && options.min_hold > *options.max_hold) {
    return "min_hold must not exceed max_hold";
  }
  return {};
}

}  // namespace

Lock::Lock(Client& client, std::vector<std::string> keys, const LockOptions& options,
           bool recursive) {
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  const FullLockOptions full(options, client.core_->deployment());
  std::string reason = keys.empty() ? "it has no key" : "";
  for (const std::string& key : keys) {
    if (reason.empty()) reason = validate_options(key, full, client.core_->node_count());
  }
  if (reason.empty()) reason = find_unused_option(full, client.core_->node_count());
  if (!reason.empty()) throw LockError(LockErrc::invalid, describe_error(keys, reason));
  state_ = std::make_shared<LockState>(client.core_, std::move(keys), options, recursive);
}

Lock::Lock(Client& client, std::string key, LockOptions options)
    : Lock(client, std::vector{std::move(key)}, options, false) {}

Lock Lock::all_of(Client& client, std::vector<std::string> keys, LockOptions options) {
  return Lock(client, std::move(keys), options, false);
}

Lock Lock::recursive(Client& client, std::string key, LockOptions options) {
  return Lock(client, std::vector{std::move(key)}, options, true);
}

Lock::~Lock() {
  if (!state_) return;
  if (state_->core->forked()) {
    state_->core->executor().leak_after_fork(state_);
    return;
  }
  bool owned = false;
  {
    const std::lock_guard lock(state_->mutex);
    owned = state_->owner != 0 && state_->owner != kGuardOwner;
  }
  if (owned) release_leases(state_);
  clear_loss_callback(*state_);
}

Lock& Lock::operator=(Lock&& other) noexcept {
  Lock previous(std::move(other));
  state_.swap(previous.state_);
  return *this;
}

const std::shared_ptr<LockState>& Lock::state() const {
  if (!state_) throw LockError(LockErrc::invalid, "the Lock was moved from");
  return state_;
}

void Lock::lock() { static_cast<void>(lock(std::stop_token())); }

bool Lock::lock(const std::stop_token& stop) {
  const Outcome outcome = acquire_or_fail(state(), options().wait, stop);
  if (outcome.acquired()) return true;
  if (stop.stop_requested()) return false;
  throw LockError(outcome.code, describe_error(state_->keys, outcome.text));
}

bool Lock::try_lock() { return try_for(Duration::zero()); }

bool Lock::try_for(Duration wait) {
  const Outcome outcome = acquire_or_fail(state(), wait, std::stop_token());
  if (!outcome.is_permanent) return outcome.acquired();
  throw LockError(outcome.code, describe_error(state_->keys, outcome.text));
}

LockResult Lock::acquire(const std::stop_token& stop) {
  return acquire_within(options().wait, stop);
}

LockResult Lock::acquire_within(Duration wait, const std::stop_token& stop) {
  reject_recursive(*state());
  Outcome outcome = acquire_or_fail(state_, wait, stop);
  LockResult result;
  result.code = outcome.code;
  result.text = std::move(outcome.text);
  if (outcome.acquired()) result.guard.state_ = pass_to_guard(state_);
  return result;
}

TakeOverResult Lock::take_over(std::string_view ticket) {
  require_plain_lock(*state());
  reject_fork(*state_);
  if (const auto parsed = Ticket::parse(ticket); parsed && !parsed->is_for(key())) {
    throw_invalid(*state_, "the ticket is for another key; use the sender's key");
  }

  // Only an outage, or a local holder that has lost its key, can delay a take-over.
  LockOptions options = with_wait_limits(state_->options);
  options.wait = std::min(options.wait, options.unavailable_timeout.value_or(options.wait));
  Outcome outcome = take_over_lease(state_, options, ticket);
  reject_misuse(*state_, outcome);
  TakeOverResult result;
  result.outcome = outcome.take_over;
  result.text = std::move(outcome.text);
  if (!outcome.acquired()) return result;
  state_->has_ticket = true;
  result.guard.state_ = pass_to_guard(state_);
  return result;
}

UnlockResult Lock::unlock() {
  // A child may have inherited a std::scoped_lock, whose destructor must not throw.
  if (state()->core->forked()) return {ReleaseOutcome::unknown, forked_outcome().text};
  if (!is_owner(*state_)) throw_not_owner(*state_);
  if (!unlock_nested(*state_)) return release_leases(state_);
  if (held()) return {ReleaseOutcome::released};
  return {ReleaseOutcome::already_expired, "the lease had already ended"};
}

ExtendResult Lock::extend() {
  if (!state()->core->forked() && !is_owner(*state_)) throw_not_owner(*state_);
  return extend_leases(state_);
}

bool Lock::held() const noexcept { return valid_for() > Duration::zero(); }
bool Lock::held_by_this_thread() const { return held() && is_owner(*state_); }
Duration Lock::valid_for() const noexcept { return state_ ? validity_of(*state_) : Duration(); }
std::int64_t Lock::fencing_token() const { return fencing_token_of(*state(), std::nullopt); }

std::int64_t Lock::fencing_token(std::string_view key) const {
  return fencing_token_of(*state(), key);
}

std::string Lock::holder_id() const {
  if (state()->core->forked()) return {};
  const std::lock_guard lock(state_->mutex);
  return state_->acquired ? state_->holder_id : std::string();
}

std::stop_token Lock::lost() const { return loss_token(*state()); }

void Lock::on_lost(std::function<void(LossReason)> callback) {
  if (state()->core->forked()) return;
  const auto shared =
      callback ? std::make_shared<const detail::LossCallback>(std::move(callback)) : nullptr;
  clear_loss_callback(*state_);
  const std::lock_guard lock(state_->mutex);
  state_->on_lost = shared;
  if (!shared || state_->owner == 0 || !state_->loss) return;
  state_->core->executor().notify(
      {state_.get(), std::stop_source(std::nostopstate), shared, *state_->loss});
}

const std::string& Lock::key() const { return state()->keys[0]; }
const LockOptions& Lock::options() const { return state()->options; }

LockGuard::LockGuard(Lock& lock) {
  reject_recursive(*lock.state());
  lock.lock();
  state_ = pass_to_guard(lock.state_);
}

LockGuard::LockGuard(Lock& lock, std::adopt_lock_t) {
  reject_recursive(*lock.state());
  state_ = pass_to_guard(lock.state_);
}

LockGuard& LockGuard::operator=(LockGuard&& other) noexcept {
  LockGuard previous(std::move(other));
  state_.swap(previous.state_);
  return *this;
}

LockGuard::~LockGuard() {
  if (state_) unlock_guard(state_, Confirmation::in_failover);
}

const std::shared_ptr<LockState>& LockGuard::state() const {
  if (state_) return state_;
  throw LockError(std::make_error_code(std::errc::operation_not_permitted),
                  "the LockGuard is empty: its acquire failed, or it was unlocked or moved from");
}

UnlockResult LockGuard::unlock() {
  static_cast<void>(state());
  return unlock_guard(std::exchange(state_, nullptr), Confirmation::always);
}

std::string LockGuard::hand_over() {
  reject_fork(*state());
  require_plain_lock(*state_);
  if (state_->is_job_done) throw_invalid(*state_, "its job is marked as done; unlock it instead");
  return hand_over_lease(std::exchange(state_, nullptr));
}

void LockGuard::mark_done() {
  if (!state()->has_ticket) {
    throw_invalid(*state_, "it has no ticket to mark, because the guard is not from take_over()");
  }
  state_->is_job_done = true;
}

ExtendResult LockGuard::extend() { return extend_leases(state()); }
bool LockGuard::held() const noexcept { return valid_for() > Duration::zero(); }
Duration LockGuard::valid_for() const noexcept {
  return state_ ? validity_of(*state_) : Duration();
}
std::int64_t LockGuard::fencing_token() const { return fencing_token_of(*state(), std::nullopt); }

std::int64_t LockGuard::fencing_token(std::string_view key) const {
  return fencing_token_of(*state(), key);
}

std::stop_token LockGuard::lost() const { return loss_token(*state()); }

}  // namespace holdfast
