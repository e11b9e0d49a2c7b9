// Implements CLIENT TRACKING: records which sessions cache which keys, and sends invalidations.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/clients/replies.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/configuration.h"

namespace holdfast::sim::redis {

class Tracking {
 public:
  Tracking(const Configuration& config, Dataset& data, Sessions& sessions, Replies& replies)
      : config_(config), data_(data), sessions_(sessions), replies_(replies) {}
  void reset();
  // Returns true if any tracking state exists. As in Redis, read keys outlive TRACKING OFF.
  bool any() const { return tracking_sessions_ > 0 || !readers_.empty(); }
  // Return the tracking counters for INFO.
  std::size_t sessions() const { return tracking_sessions_; }
  std::size_t keys() const { return readers_.size(); }
  std::size_t prefixes() const { return prefixes_.size(); }
  std::size_t items() const {  // Counts (key, session) pairs.
    std::size_t count = 0;
    for (const auto& [key, readers] : readers_) count += readers.size();
    return count;
  }

  void enable(SessionId session, const TrackingOptions& options);
  void disable(SessionId session);

  // Records the keys that a command has read, if its client tracks them.
  void remember_reads(const Execution& run);
  // Clears the CLIENT CACHING choice, which lasts for one command or one transaction.
  void command_finished(Session& session);

  // Invalidates a key. `writer` is the current session or 0; it is notified after its reply.
  void key_modified(const Entry& entry, SessionId writer);
  void before_flush(SessionId writer);
  // Invalidates random keys until the table fits tracking-table-max-keys.
  void enforce_key_limit(SessionId writer);
  void send_deferred();    // Sends the writer's own invalidations, after its reply.
  void send_broadcasts();  // Sends BCAST invalidations, after all other work of a command.

 private:
  using Readers = std::map<std::string, std::vector<SessionId>, std::less<>>;

  void remember(SessionId session, std::string_view key);
  void invalidate(Readers::iterator key, SessionId writer, bool key_changed);
  void notify(SessionId session, Reply keys);
  void notify_or_defer(SessionId session, SessionId writer, Reply keys);
  void broadcast(const std::string& prefix, const std::vector<SessionId>& listeners);

  const Configuration& config_;
  Dataset& data_;
  Sessions& sessions_;
  Replies& replies_;
  std::size_t tracking_sessions_ = 0;
  bool script_reads_ = false;  // The current script has called a read command.
  Readers readers_;            // Keyed by name only: tracking ignores the database.
  std::map<std::string, std::vector<SessionId>, std::less<>> prefixes_;
  std::vector<std::pair<SessionId, Reply>> deferred_;  // Invalidations for the current session.
  std::map<std::string, SessionId, std::less<>> broadcasts_;  // Maps a key to its first writer.
};

}  // namespace holdfast::sim::redis
