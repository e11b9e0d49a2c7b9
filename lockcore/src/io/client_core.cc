#include "lockcore/src/io/client_core.h"

#include <algorithm>
#include <utility>

#include <holdfast/acquire_all.h>
#include <holdfast/server_load.h>

#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/node_list.h"

namespace holdfast::detail {

std::uint64_t this_thread() noexcept {
  static std::atomic<std::uint64_t> threads = 0;
  thread_local const std::uint64_t number = ++threads;
  return number;
}

Duration LockState::left(Instant now) noexcept {
  Duration::rep until = valid_until.load(std::memory_order_acquire);
  while (until > kGivenBack) {
    const Duration left = Instant(Duration(until)) - now;
    if (left > Duration::zero()) return left;
    // Whoever was told "over" must not hear otherwise from a renewal that is just being counted.
    if (valid_until.compare_exchange_weak(until, kOver, std::memory_order_acq_rel)) break;
  }
  return Duration::zero();
}

bool LockState::move(Instant to) noexcept {
  Duration::rep until = valid_until.load(std::memory_order_acquire);
  while (until > kGivenBack &&
         !valid_until.compare_exchange_weak(until, to.time_since_epoch().count(),
                                            std::memory_order_acq_rel)) {
  }
  return until != kOver;
}

ClientCore::ClientCore(ClientOptions options) : observer_(options.observer) {
  const bool all_by_tls = options.tls.has_value();
  NodeList nodes = read_nodes(options.nodes, options.tls);
  node_count_ = nodes.endpoints.size();
  warnings_ = std::move(nodes.warnings);
  driver_ = std::make_unique<Driver>();
  try {
    if (all_by_tls || nodes.need_tls) {
      driver_->loop().use_tls(options.tls.value_or(TlsOptions()));
    }
    notifier_ = std::make_shared<Notifier>();
  } catch (...) {
    driver_->close();
    driver_->end();
    throw;
  }
  driver_->loop().log_in(std::move(options.user), std::move(options.password));
  driver_->loop().log_in_to_sentinels(std::move(options.sentinel_user),
                                      std::move(options.sentinel_password));
  locks_ = std::make_unique<LockClient>(driver_->loop(), std::move(nodes.endpoints), *this);
  const Duration every = options.load_every;
  if (observer_ != nullptr && every > Duration::zero()) {
    driver_->run([&] { return begin_watching(*this, every); });
  }
}

// The references of the three coroutines are to what the thread keeps that waits in Driver::run.
bool ClientCore::acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
                         TryListener& listener, AcquireResult& result) {
  return driver_->run([&] { return take(*this, state, options, listener, result); });
}

bool ClientCore::release(const std::shared_ptr<LockState>& state, ReleaseOutcome& outcome) {
  return driver_->run([&] { return give_back(*this, state, outcome); });
}

bool ClientCore::extend(const std::shared_ptr<LockState>& state, bool& extended) {
  return driver_->run([&] { return prolong(*this, state, extended); });
}

bool ClientCore::has_any(const std::vector<std::string>& keys, std::uint64_t thread) {
  bool found = false;
  return driver_->run([&] { return look(*this, keys, thread, found); }) && found;
}

Task<void> ClientCore::look(ClientCore& core, const std::vector<std::string>& keys,
                            std::uint64_t thread, bool& found) {
  found = core.is_held_by(thread, keys);
  co_return;
}

namespace {

std::uint64_t owner_of(LockState& state) {
  const std::lock_guard lock(state.mutex);
  return state.owner;
}

}  // namespace

Task<void> ClientCore::take(ClientCore& core, std::shared_ptr<LockState> state, LockOptions options,
                            TryListener& listener, AcquireResult& result) {
  state->waits_for_itself = core.is_held_by(owner_of(*state), state->keys);
  if (state->waits_for_itself) {
    result.outcome = AcquireOutcome::taken;
    result.text = "this thread holds it by another Lock";
    co_return;
  }
  if (state->keys.size() == 1) {
    result =
        co_await core.locks_->acquire(state->keys.front(), options, std::stop_token(), &listener);
    if (result.lease) core.keep(state, {std::exchange(result.lease, nullptr)});
    co_return;
  }
  const AcquireAllResult all =
      co_await acquire_all(*core.locks_, state->keys, options, std::stop_token(), &listener);
  result.outcome = all.outcome;
  result.text = all.text;
  if (all.leases) core.keep(state, all.leases->members());
}

namespace {

Instant first_end(const std::vector<std::shared_ptr<Lease>>& leases) {
  Instant first = Instant::max();
  for (const auto& lease : leases) first = std::min(first, lease->valid_until());
  return first;
}

}  // namespace

void ClientCore::keep(const std::shared_ptr<LockState>& state,
                      std::vector<std::shared_ptr<Lease>> leases) {
  state->leases = std::move(leases);
  state->valid_until = first_end(state->leases).time_since_epoch().count();
  for (std::size_t i = 0; i < state->leases.size(); ++i) {
    state->fencing_tokens[i] = state->leases[i]->fencing_token();
    held_.emplace(state->keys[i], state);
  }
  for (const auto& lease : state->leases) {
    if (const auto loss = lease->loss()) lose(*state, *loss);  // told before it was listed
  }
}

Task<void> ClientCore::give_back(ClientCore& core, std::shared_ptr<LockState> state,
                                 ReleaseOutcome& outcome) {
  if (state->leases.size() == 1) {
    const std::shared_ptr<Lease> lease = state->leases[0];
    outcome = co_await lease->release();
  } else {
    LeaseSet all(core.driver_->loop(), state->leases);
    outcome = co_await all.release();
  }
  for (std::size_t i = 0; i < state->leases.size(); ++i) {
    core.held_.erase(core.find(state->keys[i], state->leases[i]->acquisition()));
  }
  state->leases.clear();
}

Task<void> ClientCore::prolong(ClientCore& core, std::shared_ptr<LockState> state, bool& extended) {
  LeaseSet all(core.driver_->loop(), state->leases);
  extended = co_await all.extend();
}

Task<void> ClientCore::begin_watching(ClientCore& core, Duration every) {
  watch_load(*core.locks_, every);
  co_return;
}

ClientCore::Held::iterator ClientCore::find(std::string_view key, std::uint64_t acquisition) {
  const auto [first, last] = held_.equal_range(key);
  const auto found = std::find_if(first, last, [acquisition](const auto& one) {
    const auto& leases = one.second->leases;
    return std::any_of(leases.begin(), leases.end(), [acquisition](const auto& lease) {
      return lease->acquisition() == acquisition;
    });
  });
  return found == last ? held_.end() : found;
}

bool ClientCore::is_held_by(std::uint64_t thread, const std::vector<std::string>& keys) {
  return std::any_of(keys.begin(), keys.end(), [&](const std::string& key) {
    const auto [first, last] = held_.equal_range(key);
    return std::any_of(first, last, [&](const auto& one) {
      return one.second->left(boottime_now()) > Duration::zero() && owner_of(*one.second) == thread;
    });
  });
}

namespace {

Task<void> end_lease(std::shared_ptr<Lease> lease) { co_await lease->release(); }

}  // namespace

void ClientCore::on_event(const LockEvent& event) {
  if (observer_ != nullptr) observer_->on_event(event);
  const bool moves =
      event.kind == LockEvent::Kind::renewed || event.kind == LockEvent::Kind::valid_until_moved;
  const bool ends = event.kind == LockEvent::Kind::lost || event.kind == LockEvent::Kind::released;
  if (!moves && !ends) return;
  const auto found = find(event.key, event.acquisition);
  if (found == held_.end()) return;
  if (event.kind == LockEvent::Kind::released) {
    if (event.text.empty()) return;  // what another key's release said is kept
    const std::lock_guard lock(found->second->mutex);
    found->second->text = event.text;
  } else if (ends) {
    lose(*found->second, event.loss_reason);
  } else if (!found->second->move(first_end(found->second->leases)) &&
             lose(*found->second, LossReason::expired)) {
    // Renewed in the moment in which somebody was told that it is over: nobody else would end it.
    // (When one of several was lost, the others are kept until their owner gives them back.)
    for (const auto& lease : found->second->leases) {
      driver_->loop().spawn(end_lease(lease), Lane::watchdog);
    }
  }
}

void ClientCore::on_node_load(const NodeLoad& load) {
  if (observer_ != nullptr) observer_->on_node_load(load);
}

bool ClientCore::lose(LockState& state, LossReason reason) {
  state.valid_until = LockState::kOver;
  // The mutex is kept until it is told: a callback that is taken away meanwhile must not be called.
  const std::lock_guard lock(state.mutex);
  if (state.loss) return false;
  state.loss = reason;
  Notifier::Loss loss{&state, state.lost, state.on_lost, reason};
  if (loss.lost.stop_possible() || loss.callback) notifier_->tell(std::move(loss));
  return true;
}

void ClientCore::close() {
  driver_->close();
  if (driver_->forked()) return driver_->end();
  for (auto& [key, state] : std::exchange(held_, {})) {
    state->leases.clear();
    lose(*state, LossReason::released);
    const std::lock_guard lock(state->mutex);
    for (auto* waiter : state->line) waiter->notify_one();  // nobody need wait for the owner
  }
  locks_ = nullptr;
  driver_->end();
  Notifier::finish(notifier_);
}

}  // namespace holdfast::detail
