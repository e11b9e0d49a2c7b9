// Collects the effects of a command, script or expiry cycle, and sends them to the replicas and the
// AOF when it ends. An effect is a command that reproduces one change, as in alsoPropagate().
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// A bit mask of destinations, as set by redis.set_repl().
enum EffectTargets : std::uint8_t { kToAof = 1, kToReplicas = 2, kToAll = 3 };

struct Effect {
  Command command;
  int database = 0;  // kAnyDatabase if the command needs no SELECT.
  std::uint8_t targets = kToAll;
};
inline constexpr int kAnyDatabase = -1;

// A destination for effects: the AOF or the replication stream.
class EffectListener {
 public:
  virtual ~EffectListener() = default;
  // Receives all effects of one command, script or expiry cycle.
  virtual void feed(std::span<const Effect> effects) = 0;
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

  // Set the database and the destinations of subsequent effects.
  void select(int database) { database_ = database; }
  void set_targets(std::uint8_t targets) { targets_ = targets; }
  // Appends an empty effect for the caller to fill in. Call it only if wanted() is true.
  Command& add() {
    Command& command = add_in(database_);
    effects_[used_ - 1].targets = targets_;
    all_targets_ = all_targets_ && targets_ == kToAll;
    return command;
  }
  // Like add(), but ignores set_targets(). It is used to delete expired keys.
  Command& add_in(int database) {
    if (used_ == effects_.size()) effects_.emplace_back();
    Effect& effect = effects_[used_++];
    effect.command.clear();
    effect.database = database;
    effect.targets = kToAll;
    return effect.command;
  }
  // Sends `command` to the replicas in place of the last effect, which still goes to the AOF.
  void replicate_instead(const Command& command);
  // The effects of a suspended script, saved while other commands run.
  struct PendingEffects {
    std::vector<Effect> effects = {};
    std::size_t used = 0;
    std::uint8_t targets = kToAll;
    bool all_targets = true;
  };
  PendingEffects suspend();
  void resume(PendingEffects unit);
  // Sends the collected effects. If `atomic` is set, wraps multiple effects in MULTI/EXEC.
  void flush(bool atomic);
  void publish(const Command& command);  // Adds a PUBLISH, which goes to replicas but not the AOF.

 private:
  std::span<const Effect> wrap_in_multi(std::span<const Effect> effects, bool atomic);
  void feed_by_target(std::span<const Effect> effects, bool atomic);

  std::vector<Effect> effects_;  // Only the first used_ are valid.
  std::size_t used_ = 0;
  int database_ = 0;
  std::uint8_t targets_ = kToAll;
  bool all_targets_ = true;
  std::vector<Effect> unit_;
  EffectListener* replicas_ = nullptr;
  EffectListener* aof_ = nullptr;
};

}  // namespace holdfast::sim::redis
