#include "lockcore/src/io/turn.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {

Bounds::Bounds(LockState& state, const LockOptions& options)
    : state_(state),
      called_(boottime_now()),
      wait_(options.wait),
      patience_(options.unavailable_timeout) {}

Duration Bounds::wait_left() const {
  if (wait_ >= kForEver) return wait_;
  return std::clamp(called_ + wait_ - boottime_now(), Duration::zero(), wait_);
}

Instant Bounds::end() const {
  const Instant wait_ends = wait_ < kForEver ? called_ + wait_ : Instant::max();
  return std::min(wait_ends, patience_ends());
}

Instant Bounds::patience_ends() const {
  if (!patience_ || !state_.vain || !state_.vain->untold_since) return Instant::max();
  return std::max(called_, *state_.vain->untold_since) + std::min(*patience_, kForEver);
}

bool Bounds::on_failed_try(AcquireOutcome outcome, std::string text) {
  const std::lock_guard lock(state_.mutex);
  const Instant now = boottime_now();
  std::optional<Instant> untold_since;
  if (outcome != AcquireOutcome::taken) {
    untold_since = state_.vain ? state_.vain->untold_since : std::nullopt;
    if (!untold_since) {
      untold_since = now;
      for (auto* waiter : state_.line) waiter->notify_one();  // from now on its patience counts
    }
  }
  state_.vain = VainTry{outcome, std::move(text), untold_since};
  return now < patience_ends();
}

Turn::~Turn() {
  std::erase(state_.line, &called_);
  if (!over_ && state_.owner == 0 && !state_.line.empty()) state_.line.front()->notify_one();
}

bool Turn::has_come() const {
  return state_.core->closed() || (state_.owner == 0 && state_.line.front() == &called_);
}

bool Turn::await(std::unique_lock<std::mutex>& lock, const Bounds& bounds) {
  while (!has_come()) {
    const Duration left = bounds.end() - boottime_now();
    if (left <= Duration::zero()) break;
    called_.wait_for(lock, std::min(left, kForEver));  // a longer time would overflow
  }
  over_ = true;
  return has_come();
}

}  // namespace holdfast::detail
