// Propagation: what the running command, script or expiry cycle has changed, as the commands that
// repeat the change elsewhere ("effects", FID-R2, R3). When it is over they go together to the
// replicas and to the append-only file.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Who repeats them, as a bit each (redis.set_repl).
enum EffectTargets : std::uint8_t { kToAof = 1, kToReplicas = 2, kToAll = 3 };

struct Effect {
  Command command;
  int database = 0;  // kAnyDatabase: it is about none
  std::uint8_t targets = kToAll;
};
inline constexpr int kAnyDatabase = -1;

// Who repeats effects.
class EffectListener {
 public:
  virtual ~EffectListener() = default;
  // All effects of one unit. `published`: a message, not a change of data.
  virtual void feed(std::span<const Effect> effects) = 0;
  virtual void expiry_cycle_finished() {}  // an expiry cycle, which no client waits for
};

class Propagation {
 public:
  void reset() {
    used_ = 0;
    database_ = 0;
    targets_ = kToAll;
    replicas_ = nullptr;
    aof_ = nullptr;
  }
  void set_replicas(EffectListener* listener) { replicas_ = listener; }
  EffectListener* replicas() const { return replicas_; }
  void set_aof(EffectListener* listener) { aof_ = listener; }
  bool wanted() const { return replicas_ != nullptr || aof_ != nullptr; }

  // The database that the next effects are about.
  void select(int database) { database_ = database; }
  void set_targets(std::uint8_t targets) { targets_ = targets; }  // of the next effects
  // The next effect, empty, to be filled. Only when wanted().
  Command& add() {
    Command& command = add_in(database_);
    effects_[used_ - 1].targets = targets_;
    all_targets_ = all_targets_ && targets_ == kToAll;
    return command;
  }
  // What is for everybody: the removal of a dead key.
  Command& add_in(int database) {
    if (used_ == effects_.size()) effects_.emplace_back();
    Effect& effect = effects_[used_++];
    effect.command.clear();
    effect.database = database;
    effect.targets = kToAll;
    return effect.command;
  }
  // What the running unit has changed so far, while others are served in its middle.
  struct PendingEffects {
    std::vector<Effect> effects = {};
    std::size_t used = 0;
    std::uint8_t targets = kToAll;
    bool all_targets = true;
  };
  PendingEffects suspend();
  void resume(PendingEffects unit);
  // The running unit is over. Several effects become one MULTI..EXEC when `atomic`.
  void flush(bool atomic);
  void publish(const Command& command);  // to the replicas alone
  void expiry_cycle_finished() {
    if (aof_ != nullptr) aof_->expiry_cycle_finished();
  }

 private:
  std::span<const Effect> wrap_in_multi(std::span<const Effect> effects, bool atomic);
  void feed_by_target(std::span<const Effect> effects, bool atomic);

  std::vector<Effect> effects_;  // the first used_ are in use
  std::size_t used_ = 0;
  int database_ = 0;
  std::uint8_t targets_ = kToAll;
  bool all_targets_ = true;
  std::vector<Effect> unit_;
  EffectListener* replicas_ = nullptr;
  EffectListener* aof_ = nullptr;
};

}  // namespace holdfast::sim::redis
