#include <algorithm>
#include <mutex>
#include <optional>
#include <string_view>

#include <holdfast/blocking_lock.h>

#include "lockcore/src/io/client_core.h"
#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/turn.h"

namespace holdfast {

using detail::boottime_now;
using detail::Bounds;
using detail::kForEver;
using detail::LockState;
using detail::this_thread;
using detail::Turn;

namespace {

// How long lock() bears nodes that cannot tell who holds the lock.
constexpr Duration kBearable = std::chrono::seconds(10);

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

// What became of one call.
struct Outcome {
  AcquireOutcome outcome = AcquireOutcome::cancelled;
  std::string text = {};
  std::error_code code = {};  // of the LockError; none when acquired

  bool acquired() const noexcept { return outcome == AcquireOutcome::acquired; }
};

Outcome failed(AcquireOutcome outcome, std::error_code code, const char* text) {
  return {outcome, text, code};
}

const Outcome& of_the_parent() {
  static const Outcome outcome =
      failed(AcquireOutcome::cancelled, LockErrc::forked, "the process has forked since");
  return outcome;
}

Outcome waits_for_itself(const char* text) {
  return failed(AcquireOutcome::taken,
                std::make_error_code(std::errc::resource_deadlock_would_occur), text);
}

Outcome client_is_gone() {
  return failed(AcquireOutcome::cancelled, LockErrc::closed, "the client was destroyed");
}

bool has_it(const LockState& state) { return state.owner == this_thread(); }
// Some thread has the object, or waits for it.
bool is_busy(const LockState& state) { return state.owner != 0 || !state.line.empty(); }

// To a thread that gives up while another one is before it. A thread that only tries may know
// better than that the lock is taken.
Outcome behind_another(const LockState& state) {
  if (state.acquired) {
    return failed(AcquireOutcome::taken, LockErrc::taken, "another thread holds it by this object");
  }
  Outcome outcome = failed(AcquireOutcome::taken, LockErrc::taken,
                           "another thread is trying to take it by this object");
  if (state.vain) {
    outcome.outcome = state.vain->outcome;
    outcome.code = code_of(outcome.outcome);
    outcome.text += ", so far in vain: " + state.vain->text;
  }
  return outcome;
}

// Of its keys, by another Lock. The state's mutex is free meanwhile.
bool holds_any(LockState& state, std::unique_lock<std::mutex>& lock) {
  lock.unlock();
  const bool has_key = state.core->has_any(state.keys, this_thread());
  lock.lock();
  return has_key;
}

// The state's mutex is held by `lock`. Makes this thread the owner among the threads that share the
// object; waits for the present one, but not for ever for itself. Nothing: now it has to acquire.
std::optional<Outcome> enter(LockState& state, std::unique_lock<std::mutex>& lock,
                             const Bounds& bounds) {
  if (has_it(state) && state.recursive) {
    if (state.left(boottime_now()) == Duration::zero()) {
      return failed(AcquireOutcome::too_late, LockErrc::too_late,
                    "the lease of the outer section has ended");
    }
    ++state.inner;
    return Outcome{AcquireOutcome::acquired};
  }
  if (has_it(state)) return waits_for_itself("this thread holds it");
  if (is_busy(state)) {
    Turn turn(state);
    // Whoever comes first may be waiting for what this thread has.
    if (bounds.wait_left() > Duration::zero() && holds_any(state, lock)) {
      return waits_for_itself("this thread holds it by another Lock");
    }
    if (!turn.await(lock, bounds)) return behind_another(state);
  } else {
    state.vain.reset();
  }
  if (state.owner != 0) return client_is_gone();
  state.owner = this_thread();
  if (state.unsure == state.owner) state.unsure = 0;
  state.loss.reset();
  state.lost = std::stop_source(std::nostopstate);
  return {};
}

// This thread has given it back, and may ask again what became of that.
bool is_unsure(LockState& state) {
  if (state.core->forked()) return false;
  const std::lock_guard lock(state.mutex);
  return state.unsure == this_thread();
}

// By the owner.
void go(LockState& state) {
  const std::lock_guard lock(state.mutex);
  state.owner = 0;
  state.acquired = false;
  if (!state.line.empty()) state.line.front()->notify_one();
}

// On the nodes, without any other thread of this object.
Outcome acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
                Bounds& bounds) {
  AcquireResult result;
  if (!state->core->acquire(state, options, bounds, result)) {
    if (state->core->forked()) return of_the_parent();
    return client_is_gone();
  }
  Outcome outcome{result.outcome, std::move(result.text)};
  if (!outcome.acquired()) outcome.code = code_of(result.outcome);
  if (state->waits_for_itself) {
    outcome.code = std::make_error_code(std::errc::resource_deadlock_would_occur);
  }
  return outcome;
}

// Waits for the threads of this object, then for the owners of others, `options.wait` in all.
Outcome enter_and_acquire(const std::shared_ptr<LockState>& state, LockOptions options) {
  if (state->core->forked()) return of_the_parent();
  Bounds bounds(*state, options);
  std::unique_lock lock(state->mutex);
  std::optional<Outcome> outcome = enter(*state, lock, bounds);
  if (!outcome) {
    lock.unlock();
    options.wait = bounds.wait_left();
    options.unavailable_timeout.reset();  // `bounds` has it, with what the threads before were told
    outcome = acquire(state, options, bounds);
    if (!outcome->acquired()) go(*state);
    lock.lock();
    if (outcome->acquired()) {
      state->acquired = true;
      state->vain.reset();
    }
  }
  state->outcome = outcome->outcome;
  state->text = outcome->text;
  return *std::move(outcome);
}

// Of a key as long as it may be the beginning, of any bytes what people can read: what() ends at
// the first NUL.
std::string about(const std::vector<std::string>& keys, std::string_view text) {
  constexpr std::size_t kReadable = 80;
  std::string key;
  for (const std::string& one : keys) key.append(key.empty() ? "" : ", ").append(one);
  std::string line = "lock '";
  for (const char byte : std::string_view(key).substr(0, kReadable)) {
    const auto code = static_cast<unsigned char>(byte);
    line += code < ' ' || code == 0x7f ? '?' : byte;
  }
  if (key.size() > kReadable) line += "...";
  return line.append("': ").append(text);
}

[[noreturn]] void refuse_stranger(const LockState& state) {
  throw LockError(std::make_error_code(std::errc::operation_not_permitted),
                  about(state.keys, "this thread does not hold it"));
}

bool is_owner(LockState& state) {
  if (state.core->forked()) return false;
  const std::lock_guard lock(state.mutex);
  return has_it(state);
}

// By the owner: it has taken the lock more often than it has given it back.
bool leaves_inner(LockState& state) {
  if (state.inner == 0) return false;
  --state.inner;
  return true;
}

// By the owner, or by the last one to know the object.
ReleaseOutcome give_back(const std::shared_ptr<LockState>& state) {
  state->valid_until = LockState::kGivenBack;
  ReleaseOutcome outcome = ReleaseOutcome::unknown;
  if (!state->core->release(state, outcome)) outcome = ReleaseOutcome::unknown;
  for (auto& token : state->fencing_tokens) token = 0;
  if (outcome == ReleaseOutcome::unknown) {
    const std::lock_guard lock(state->mutex);
    state->unsure = state->owner;
  }
  go(*state);
  return outcome;
}

// No loss finds it any more, and then none that was told already still calls it.
void take_callback_away(LockState& state) {
  std::shared_ptr<const detail::LossCallback> callback;  // outlives the mutex
  {
    const std::lock_guard lock(state.mutex);
    callback.swap(state.on_lost);
  }
  state.core->notifier().forget(&state);
}

}  // namespace

Lock::Lock(Client& client, std::vector<std::string> keys, const LockOptions& options,
           bool recursive) {
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  std::string reason = keys.empty() ? "it has no key" : "";
  for (const std::string& key : keys) {
    if (reason.empty()) reason = invalid_reason(key, options, client.core_->node_count());
  }
  if (!reason.empty()) throw LockError(LockErrc::invalid, about(keys, reason));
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
  if (state_->core->forked()) {
    detail::keep_for_ever(std::move(state_));
    return;
  }
  bool owned = false;
  {
    const std::lock_guard lock(state_->mutex);
    owned = state_->owner != 0;
  }
  if (owned) give_back(state_);
  take_callback_away(*state_);
}

void Lock::lock() {
  LockOptions options = state_->options;
  if (options.wait == Duration::zero()) {
    options.wait = kForEver;
    if (!options.unavailable_timeout) options.unavailable_timeout = kBearable;
  }
  const Outcome outcome = enter_and_acquire(state_, options);
  if (outcome.acquired()) return;
  throw LockError(outcome.code, about(state_->keys, outcome.text));
}

bool Lock::try_lock() { return try_for(Duration::zero()); }

bool Lock::try_for(Duration wait) {
  LockOptions options = state_->options;
  options.wait = wait;
  return enter_and_acquire(state_, options).acquired();
}

void Lock::unlock() noexcept {
  if (is_owner(*state_) && !leaves_inner(*state_)) give_back(state_);
}

ReleaseOutcome Lock::release() {
  if (!is_owner(*state_)) {
    if (is_unsure(*state_)) return ReleaseOutcome::unknown;
    refuse_stranger(*state_);
  }
  if (leaves_inner(*state_)) {
    return held() ? ReleaseOutcome::released : ReleaseOutcome::already_expired;
  }
  return give_back(state_);
}

bool Lock::extend() {
  if (!is_owner(*state_)) refuse_stranger(*state_);
  bool extended = false;
  return state_->core->extend(state_, extended) && extended;
}

bool Lock::held() const noexcept { return valid_for() > Duration::zero(); }

Duration Lock::valid_for() const noexcept {
  if (state_->core->forked()) return Duration::zero();
  return state_->left(boottime_now());
}

std::int64_t Lock::fencing_token() const noexcept { return state_->fencing_tokens[0]; }

std::int64_t Lock::fencing_token(std::string_view key) const noexcept {
  const auto found = std::find(state_->keys.begin(), state_->keys.end(), key);
  if (found == state_->keys.end()) return 0;
  return state_->fencing_tokens[static_cast<std::size_t>(found - state_->keys.begin())];
}

std::stop_token Lock::lost() const {
  if (state_->core->forked()) return {};
  const std::lock_guard lock(state_->mutex);
  if (state_->owner == 0) return {};
  if (!state_->lost.stop_possible()) {
    state_->lost = std::stop_source();
    // One that is there already is stopped by the notifier, on whose thread stop callbacks run.
    if (state_->loss) state_->lost.request_stop();
  }
  return state_->lost.get_token();
}

void Lock::on_lost(std::function<void(LossReason)> callback) {
  if (state_->core->forked()) return;
  const auto shared =
      callback ? std::make_shared<const detail::LossCallback>(std::move(callback)) : nullptr;
  take_callback_away(*state_);
  const std::lock_guard lock(state_->mutex);
  state_->on_lost = shared;
  if (!shared || state_->owner == 0 || !state_->loss) return;
  state_->core->notifier().tell(
      {state_.get(), std::stop_source(std::nostopstate), shared, *state_->loss});
}

AcquireOutcome Lock::last_outcome() const {
  if (state_->core->forked()) return AcquireOutcome::cancelled;
  const std::lock_guard lock(state_->mutex);
  return state_->outcome;
}

std::string Lock::last_text() const {
  if (state_->core->forked()) return of_the_parent().text;
  const std::lock_guard lock(state_->mutex);
  return state_->text;
}

const std::string& Lock::key() const noexcept { return state_->keys[0]; }
const LockOptions& Lock::options() const noexcept { return state_->options; }

}  // namespace holdfast
