// Implements CLIENT TRACKING: records which sessions cache which keys, and sends invalidations.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/server.h"
#include "sim/redis/store/key_listener.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

struct TrackingOptions {
  SessionId redirect = 0;  // The session that receives invalidations; 0 means this one.
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  std::vector<std::string> prefixes = {};  // For BCAST. The empty prefix matches every key.
  // The CLIENT CACHING choice, which applies to the next command.
  enum class Caching : std::uint8_t { unset, yes, no };
  Caching caching = Caching::unset;
  bool redirect_broken = false;
};

class Tracking {
 public:
  explicit Tracking(Instance& server) : server_(server) {}
  void reset();
  // Returns true if any tracking state exists. As in Redis, read keys outlive TRACKING OFF.
  bool any() const { return sessions_ > 0 || !readers_.empty(); }
  // Return the tracking counters for INFO.
  std::size_t sessions() const { return sessions_; }
  std::size_t keys() const { return readers_.size(); }
  std::size_t prefixes() const { return prefixes_.size(); }
  std::size_t items() const {  // Counts (key, session) pairs.
    std::size_t count = 0;
    for (const auto& [key, readers] : readers_) count += readers.size();
    return count;
  }

  void enable(SessionId session, const TrackingOptions& options);
  void disable(SessionId session);

  // Records that the session has read `key`.
  void remember(SessionId session, std::string_view key);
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

  void invalidate(Readers::iterator key, SessionId writer, bool key_changed);
  void notify(SessionId session, Reply keys);
  void notify_or_defer(SessionId session, SessionId writer, Reply keys);
  void broadcast(const std::string& prefix, const std::vector<SessionId>& listeners);

  Instance& server_;
  std::size_t sessions_ = 0;
  Readers readers_;  // Keyed by name only: tracking ignores the database.
  std::map<std::string, std::vector<SessionId>, std::less<>> prefixes_;
  std::vector<std::pair<SessionId, Reply>> deferred_;  // Invalidations for the current session.
  std::map<std::string, SessionId, std::less<>> broadcasts_;  // Maps a key to its first writer.
};

}  // namespace holdfast::sim::redis
