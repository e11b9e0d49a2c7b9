#include "lockcore/src/blocking/client_core.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include <holdfast/acquire_all.h>
#include <holdfast/detail/assert.h>
#include <holdfast/server_load.h>

#include "lockcore/src/lock/identify.h"
#include "lockcore/src/lock/lease_handle.h"

namespace holdfast::detail {
namespace {

std::uint64_t owner_of(LockState& state) {
  const std::lock_guard lock(state.mutex);
  return state.owner;
}

Instant earliest_expiry(const std::vector<std::shared_ptr<Lease>>& leases) {
  Instant first = Instant::max();
  for (const auto& lease : leases) {
    const Instant limit = static_cast<const LeaseHandle&>(*lease).max_hold_until();
    first = std::min({first, lease->valid_until(), limit});
  }
  return first;
}

void hurry_release(const std::vector<std::shared_ptr<Lease>>& leases) {
  for (const auto& lease : leases) static_cast<LeaseHandle&>(*lease).hurry_release();
}

// Marks the Lock as acquired. Returns false if a take_over() has displaced the acquiring thread.
bool claim(LockState& state) {
  const std::lock_guard lock(state.mutex);
  state.acquired = true;
  return state.displaced == 0;
}

Task<void> end_lease(std::shared_ptr<Lease> lease) { co_await lease->release(); }

Task<void> store_holder(Task<HolderResult> query, HolderResult& result) {
  HolderResult found = co_await query;
  result = std::move(found);
}

Task<void> start_load_polling(AsyncClient& client, Duration every) {
  watch_load(client, every);
  co_return;
}

Task<void> start_meeting(AsyncClient& client) {
  meet_server(ClientContext::of(client));
  co_return;
}

void print_warning(const std::string& text) {
  const std::string line = "holdfast: " + text + "\n";  // One write keeps the line whole.
  std::fwrite(line.data(), 1, line.size(), stderr);
}

std::string describe_loss(const LockState& state, std::string_view why) {
  const std::string text =
      "the lock was lost while it was held, so another client may have had it: ";
  return describe_error(state.keys, text + std::string(why));
}

std::string_view explain(LossReason reason) {
  switch (reason) {
    case LossReason::expired:
      return "no renewal was confirmed in time";
    case LossReason::stolen:
      return "another owner has the key";
    case LossReason::quorum_lost:
      return "the key has disappeared";
    case LossReason::max_hold:
      return "max_hold has elapsed";
    case LossReason::released:
      return "the client was destroyed";
  }
  HOLDFAST_UNREACHABLE();
}

thread_local std::uint64_t thread_id = 0;  // Zero until the thread needs one.

}  // namespace

std::uint64_t this_thread() noexcept {
  static std::atomic<std::uint64_t> threads = 0;
  if (thread_id == 0) thread_id = ++threads;
  return thread_id;
}

AsAnotherThread::AsAnotherThread() noexcept : own_id_(std::exchange(thread_id, 0)) {}
AsAnotherThread::~AsAnotherThread() { thread_id = own_id_; }

std::string describe_error(const std::vector<std::string>& keys, std::string_view text) {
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

Duration LockState::left() noexcept {
  const Instant now = core->now();
  Duration::rep until = valid_until.load(std::memory_order_acquire);
  while (until > kReleased) {
    const Duration left = Instant(Duration(until)) - now;
    if (left > Duration::zero()) return left;
    // Make the expiry final, so that a concurrent renewal cannot make held() true again.
    if (valid_until.compare_exchange_weak(until, kExpired, std::memory_order_acq_rel)) break;
  }
  return Duration::zero();
}

bool LockState::set_valid_until(Instant to) noexcept {
  Duration::rep until = valid_until.load(std::memory_order_acquire);
  while (until > kReleased &&
         !valid_until.compare_exchange_weak(until, to.time_since_epoch().count(),
                                            std::memory_order_acq_rel)) {
  }
  return until != kExpired;
}

ClientCore::ClientCore(std::shared_ptr<Executor> executor, std::vector<Endpoint> nodes,
                       Observer* observer, const DeploymentOptions& deployment,
                       WarningHandler on_warning)
    : observer_(observer),
      node_count_(nodes.size()),
      deployment_(deployment),
      on_warning_(std::make_shared<const WarningHandler>(on_warning ? std::move(on_warning)
                                                                    : print_warning)),
      executor_(std::move(executor)),
      locks_(std::make_unique<AsyncClient>(executor_->env(), std::move(nodes), *this, deployment)) {
}

void ClientCore::meet_server() {
  executor_->run([&] { return start_meeting(*locks_); });
}

void ClientCore::poll_load(Duration every) {
  executor_->run([&] { return start_load_polling(*locks_, every); });
}

// The coroutines may take references, because the calling thread blocks until they finish.
bool ClientCore::acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
                         const std::stop_token& stop, AttemptListener& listener,
                         AcquireResult& result) {
  const std::uint64_t thread = this_thread();
  const auto begin = [&] { return acquire_leases(state, thread, options, stop, listener, result); };
  return options.wait < kLongestWait ? executor_->run(begin) : executor_->run_unlimited(begin);
}

bool ClientCore::find_holder(const std::string& key, Duration timeout, HolderResult& result) {
  return executor_->run(
      [&] { return store_holder(holdfast::find_holder(*locks_, key, timeout), result); });
}

bool ClientCore::release(const std::shared_ptr<LockState>& state, bool is_job_done,
                         Confirmation confirmation, UnlockResult& result) {
  return executor_->run_nothrow([&] {
    if (confirmation == Confirmation::in_failover) hurry_release(state->leases);
    if (is_job_done) static_cast<void>(state->leases.front()->mark_done());
    return release_leases(state, result);
  });
}

bool ClientCore::move(const std::shared_ptr<LockState>& from,
                      const std::shared_ptr<LockState>& to) {
  return executor_->run([&] { return move_leases(from, to); });
}

bool ClientCore::hand_over(const std::shared_ptr<LockState>& state, std::string& ticket) {
  return executor_->run([&] { return hand_over_lease(state, ticket); });
}

bool ClientCore::extend(const std::shared_ptr<LockState>& state, ExtendResult& result) {
  return executor_->run([&] { return extend_leases(state, result); });
}

bool ClientCore::has_any(const std::vector<std::string>& keys, std::uint64_t thread) {
  bool found = false;
  return executor_->run([&] { return check_held(keys, thread, found); }) && found;
}

Task<void> ClientCore::check_held(const std::vector<std::string>& keys, std::uint64_t thread,
                                  bool& found) {
  found = is_held_by(thread, keys);
  co_return;
}

Task<void> ClientCore::acquire_leases(std::shared_ptr<LockState> state, std::uint64_t thread,
                                      LockOptions options, std::stop_token stop,
                                      AttemptListener& listener, AcquireResult& result) {
  state->self_deadlock = is_held_by(thread, state->keys);
  if (state->self_deadlock) {
    result.outcome = AcquireOutcome::taken;
    result.text = "this thread already holds it through another Lock";
    co_return;
  }
  if (state->keys.size() == 1) {
    const std::string& key = state->keys.front();
    Task<AcquireResult> call =
        state->ticket ? locks_->take_over(key, *state->ticket, options, stop, &listener)
                      : locks_->acquire(key, options, stop, &listener);
    result = co_await call;
    std::shared_ptr<Lease> lease = std::exchange(result.lease, nullptr);
    if (!lease) co_return;
    state->must_queue_again = !claim(*state);
    if (state->must_queue_again) {
      result.outcome = AcquireOutcome::taken;
      co_await lease->release();
    } else {
      register_leases(state, {std::move(lease)});
    }
    co_return;
  }
  const AcquireAllResult all = co_await acquire_all(*locks_, state->keys, options, stop, &listener);
  result.outcome = all.outcome;
  result.text = all.text;
  result.is_permanent = all.is_permanent;
  if (all.leases) register_leases(state, all.leases->members());
}

void ClientCore::register_leases(const std::shared_ptr<LockState>& state,
                                 std::vector<std::shared_ptr<Lease>> leases) {
  state->leases = std::move(leases);
  state->failure.clear();
  holds_any_.store(true, std::memory_order_relaxed);
  {
    const std::lock_guard lock(state->mutex);
    state->holder_id = holder_id(state->leases[0]->token());
  }
  state->valid_until = earliest_expiry(state->leases).time_since_epoch().count();
  for (std::size_t i = 0; i < state->leases.size(); ++i) {
    state->fencing_tokens[i] = state->leases[i]->fencing_token().value_or(0);
    held_.emplace(state->keys[i], state);
  }
  for (const auto& lease : state->leases) {
    // on_event() ignores a loss that happens before the lease is in held_.
    if (const auto loss = lease->loss()) mark_lost(*state, *loss);
  }
}

Task<void> ClientCore::release_leases(std::shared_ptr<LockState> state, UnlockResult& result) {
  state->failure.clear();
  if (state->leases.size() == 1) {
    const std::shared_ptr<Lease> lease = state->leases[0];
    result.outcome = co_await lease->release();
  } else {
    LeaseSet all(executor_->env(), state->leases);
    result.outcome = co_await all.release();
  }
  if (result.outcome != ReleaseOutcome::released) result.text = state->failure;
  unregister_leases(*state);

  const bool is_loss =
      result.outcome != ReleaseOutcome::released && result.outcome != ReleaseOutcome::unknown;
  if (!is_loss) co_return;
  const std::lock_guard lock(state->mutex);
  if (!state->loss) report(describe_loss(*state, result.text));
}

// A waiter of this client must not take a key that is released here.
Task<void> ClientCore::release_held_leases() {
  ClientContext::of(*locks_)->cancel_acquires();
  std::vector<std::shared_ptr<Lease>> leases;
  for (const auto& [key, state] : held_) {
    mark_lost(*state, LossReason::released);
    if (key == state->keys.front()) {
      leases.insert(leases.end(), state->leases.begin(), state->leases.end());
    }
  }
  std::ranges::sort(leases, {}, &Lease::acquisition);  // A simulation must not depend on a hash.
  hurry_release(leases);
  LeaseSet all(executor_->env(), std::move(leases));
  co_await all.release();
}

Task<void> ClientCore::hand_over_lease(std::shared_ptr<LockState> state, std::string& ticket) {
  ticket = state->leases.front()->hand_over().value_or("");
  if (!ticket.empty()) unregister_leases(*state);
  co_return;
}

Task<void> ClientCore::move_leases(std::shared_ptr<LockState> from, std::shared_ptr<LockState> to) {
  std::vector<std::shared_ptr<Lease>> leases = from->leases;
  unregister_leases(*from);
  register_leases(to, std::move(leases));
  co_return;
}

void ClientCore::unregister_leases(LockState& state) {
  for (std::size_t i = 0; i < state.leases.size(); ++i) {
    const auto entry = find(state.keys[i], state.leases[i]->acquisition());
    HOLDFAST_CHECK(entry != held_.end());
    held_.erase(entry);
  }
  state.leases.clear();
  holds_any_.store(!held_.empty(), std::memory_order_relaxed);
}

Task<void> ClientCore::extend_leases(std::shared_ptr<LockState> state, ExtendResult& result) {
  LeaseSet all(executor_->env(), state->leases);
  const bool is_extended = co_await all.extend();
  if (is_extended) co_return;

  result = {LockErrc::unreachable, state->failure};
  for (const auto& lease : state->leases) {
    if (!lease->loss()) continue;
    result = {LockErrc::too_late, "the lease was lost: " + std::string(to_string(*lease->loss()))};
  }
}

ClientCore::Held::iterator ClientCore::find(std::string_view key, std::uint64_t acquisition) {
  const auto [first, last] = held_.equal_range(key);
  const auto found = std::find_if(first, last, [acquisition](const auto& one) {
    return std::ranges::count(one.second->leases, acquisition, &Lease::acquisition) > 0;
  });
  return found == last ? held_.end() : found;
}

bool ClientCore::is_held_by(std::uint64_t thread, const std::vector<std::string>& keys) {
  return std::any_of(keys.begin(), keys.end(), [&](const std::string& key) {
    const auto [first, last] = held_.equal_range(key);
    return std::any_of(first, last, [&](const auto& one) {
      return one.second->left() > Duration::zero() && owner_of(*one.second) == thread;
    });
  });
}

void ClientCore::on_event(const LockEvent& event) {
  if (observer_ != nullptr) observer_->on_event(event);
  const bool moves =
      event.kind == LockEvent::Kind::renewed || event.kind == LockEvent::Kind::valid_until_moved;
  const bool fails =
      event.kind == LockEvent::Kind::renewal_failed || event.kind == LockEvent::Kind::released;
  if (!moves && !fails && event.kind != LockEvent::Kind::lost) return;
  const auto found = find(event.key, event.acquisition);
  if (found == held_.end()) return;
  if (fails) {
    if (!event.text.empty()) found->second->failure = event.text;  // Another key may have failed.
  } else if (!moves) {
    mark_lost(*found->second, event.loss_reason);
  } else if (!found->second->set_valid_until(earliest_expiry(found->second->leases)) &&
             mark_lost(*found->second, LossReason::expired)) {
    // The renewal succeeded just after held() returned false. Release the leases, or the watchdog
    // would keep renewing a lock that its owner considers lost.
    for (const auto& lease : found->second->leases) {
      executor_->env().spawn(end_lease(lease), ThreadRole::watchdog);
    }
  }
}

void ClientCore::on_node_load(const NodeLoad& load) {
  if (observer_ != nullptr) observer_->on_node_load(load);
}

void ClientCore::on_warning(std::string_view text) {
  if (observer_ != nullptr) observer_->on_warning(text);
  {
    const std::lock_guard lock(warnings_mutex_);
    warnings_.emplace_back(text);
  }
  report(std::string(text));
}

void ClientCore::report(std::string text) {
  const auto deliver = [handler = on_warning_, text = std::move(text)](LossReason) {
    (*handler)(text);
  };
  executor_->notify({.callback = std::make_shared<const LossCallback>(deliver)});
}

std::vector<std::string> ClientCore::warnings() const {
  const std::lock_guard lock(warnings_mutex_);
  return warnings_;
}

bool ClientCore::mark_lost(LockState& state, LossReason reason) {
  state.valid_until = LockState::kExpired;
  // Queue the notification under the mutex, so that it cannot race with removing the callback.
  const std::lock_guard lock(state.mutex);
  if (state.loss) return false;
  state.loss = reason;
  Loss loss{&state, state.lost, state.on_lost, reason};
  if (loss.lost.stop_possible() || loss.callback) executor_->notify(std::move(loss));
  if (!state.on_lost) {
    std::string why(explain(reason));
    if (reason == LossReason::expired && !state.failure.empty()) why += "; " + state.failure;
    report(describe_loss(state, why));
  }
  return true;
}

void ClientCore::release_all() {
  if (!holds_any_.load(std::memory_order_relaxed)) return;
  executor_->run_nothrow([this] { return release_held_leases(); });
}

void ClientCore::close() {
  if (closed()) return;
  executor_->close();
  for (auto& [key, state] : std::exchange(held_, {})) {
    state->leases.clear();
    mark_lost(*state, LossReason::released);
    const std::lock_guard lock(state->mutex);
    for (auto* waiter : state->waiters) waiter->notify_one();  // They fail with `closed`.
  }
  locks_ = nullptr;
  executor_->end();
}

}  // namespace holdfast::detail
