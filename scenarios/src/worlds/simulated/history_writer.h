// Appends the events of a simulated run to a History. It observes the simulated servers, and it
// receives client and fault events through write().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "reports/check/busy_loop.h"
#include "reports/history/history.h"
#include "scenarios/src/clients/recorder.h"
#include "scenarios/src/worlds/common/keys/lock_keys.h"
#include "sim/core/kernel.h"
#include "sim/redis/server.h"

namespace holdfast::simulated {

class HistoryWriter final : public sim::ServerObserver {
 public:
  // `history` must have been initialized by init_history().
  explicit HistoryWriter(history::History& history);

  // Starts a new run. Each event that follows is also mixed into the kernel's fingerprint.
  void begin(sim::Kernel& kernel, std::size_t busy_limit = check::kBusyCommandsToEndRun);
  void finish() { keys_.resolve(); }  // Call it after the last event.
  const worlds::LockKeys& keys() const { return keys_; }
  void write(history::Event event);
  history::TokenId token(std::string_view value) { return history_.tokens.intern(value); }
  history::ResourceId resource(std::string_view name) const {
    return static_cast<history::ResourceId>(history_.resources.find(name));
  }

  // These say why the writer has stopped the kernel: a client is in a busy loop, or has used
  // something that is not simulated.
  bool is_busy() const { return is_busy_; }
  const std::string& missing_feature() const { return missing_feature_; }
  // If set, decides whether a long script may go on. See script_may_continue().
  std::function<bool(bool continued)> on_script_work;
  std::function<void(const history::Event&)> on_event;  // May be empty.
  // If set, gets the key_* events of all keys, also of those that are no locks.
  std::function<void(history::Kind, const Key&)> on_key_change;
  // If set, gets each command once for each key of a lock that it has used.
  std::function<void(const Key&, const Command&)> on_command;

  // sim::ServerObserver
  void not_simulated(std::string_view feature) override;
  void needs_version(std::string_view feature, const sim::redis::VersionTraits& own,
                     sim::RedisVersion needed) override;
  bool script_may_continue(bool continued) override {
    return !on_script_work || on_script_work(continued);
  }
  std::uint16_t watch_id_of_new_key(history::NodeId node, int database,
                                    std::string_view key) override;
  void key_set(const Key& key, std::string_view previous) override;
  void key_ttl_changed(const Key& key) override;
  void key_deleted(const Key& key) override;
  void key_expired(const Key& key) override;
  void key_revived(const Key& key) override;
  void key_dropped(const Key& key, history::DropCause cause) override;
  void list_appended(const Key& key, std::string_view element) override;
  void command_executed(const Key& key, const Command& command, bool changed) override;
  void wait_returned(history::NodeId node, history::ActorId actor, bool replicated) override;
  void refuses_writes(history::NodeId node, bool refuses) override;
  void role_changed(history::NodeId node, history::NodeId master) override;
  void master_announced(history::NodeId first, history::NodeId node) override;

 private:
  void write_key(const Key& key, history::Event event);
  void write_caused_by(const Key& key, history::Event event);

  history::History& history_;
  sim::Kernel* kernel_ = nullptr;
  worlds::LockKeys keys_;
  std::map<std::string, std::uint16_t, std::less<>> logs_;  // The watch id of each access log.
  std::optional<check::CommandStreaks> streaks_;            // Set in a run with drivers.
  std::size_t busy_limit_ = 0;  // A streak of this many commands ends the run.
  bool is_busy_ = false;
  std::string missing_feature_;
  std::vector<history::NodeId>
      announced_master_;  // The announced master of each address, or 0 if unchanged.
};

}  // namespace holdfast::simulated
