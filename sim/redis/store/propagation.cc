#include "sim/redis/store/propagation.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace holdfast::sim::redis {

Propagation::PendingEffects Propagation::suspend() {
  return {std::exchange(effects_, {}), std::exchange(used_, 0),
          std::exchange(targets_, std::uint8_t{kToAll}), std::exchange(all_targets_, true)};
}

void Propagation::resume(PendingEffects unit) {
  effects_ = std::move(unit.effects);
  used_ = unit.used;
  targets_ = unit.targets;
  all_targets_ = unit.all_targets;
}

void Propagation::flush(bool atomic) {
  if (used_ == 0) return;
  const std::span<const Effect> effects(effects_.data(), used_);
  used_ = 0;
  if (!std::exchange(all_targets_, true)) return feed_by_target(effects, atomic);
  const std::span<const Effect> unit = wrap_in_multi(effects, atomic);
  if (aof_ != nullptr) aof_->feed(unit);
  if (replicas_ != nullptr) replicas_->feed(unit);
}

std::span<const Effect> Propagation::wrap_in_multi(std::span<const Effect> effects, bool atomic) {
  if (!atomic || effects.size() == 1) return effects;
  unit_.clear();
  unit_.push_back({Command{"MULTI"}, effects.front().database});
  unit_.insert(unit_.end(), effects.begin(), effects.end());
  unit_.push_back({Command{"EXEC"}, kAnyDatabase});
  return unit_;
}

// Sends each listener only the effects that target it.
void Propagation::feed_by_target(std::span<const Effect> effects, bool atomic) {
  for (const std::uint8_t target : {kToAof, kToReplicas}) {
    EffectListener* const listener = target == kToAof ? aof_ : replicas_;
    std::vector<Effect> part;
    std::copy_if(effects.begin(), effects.end(), std::back_inserter(part),
                 [target](const Effect& effect) { return (effect.targets & target) != 0; });
    if (listener != nullptr && !part.empty()) listener->feed(wrap_in_multi(part, atomic));
  }
}

void Propagation::replicate_instead(const Command& command) {
  if (!wanted()) return;
  effects_[used_ - 1].targets &= kToAof;
  publish(command);
}

void Propagation::publish(const Command& command) {
  if (replicas_ == nullptr || (targets_ & kToReplicas) == 0) return;
  add_in(database_) = command;
  effects_[used_ - 1].targets = kToReplicas;
  all_targets_ = false;
}

}  // namespace holdfast::sim::redis
