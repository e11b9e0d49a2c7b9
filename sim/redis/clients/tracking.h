// Tracking: server-assisted client caching (FID-X11): which sessions have read which keys, or
// want to hear of all keys with a prefix, and the invalidations that they are owed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/keys/key_listener.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

class Instance;
struct Session;

// CLIENT TRACKING's options of one session.
struct TrackingOptions {
  SessionId redirect = 0;  // 0: to the session itself
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  std::vector<std::string> prefixes = {};  // with broadcast; the empty one: every key
  // CLIENT CACHING, for the command after it.
  enum class Caching : std::uint8_t { unset, yes, no };
  Caching caching = Caching::unset;
  bool redirect_broken = false;
};

class Tracking {
 public:
  explicit Tracking(Instance& server) : server_(server) {}
  void reset();
  // What was read stays known when its reader asks for no more invalidations: it may ask again.
  bool any() const { return sessions_ > 0 || !readers_.empty(); }
  // For INFO.
  std::size_t sessions() const { return sessions_; }
  std::size_t keys() const { return readers_.size(); }
  std::size_t prefixes() const { return prefixes_.size(); }
  std::size_t items() const {  // a key as often as it has readers
    std::size_t count = 0;
    for (const auto& [key, readers] : readers_) count += readers.size();
    return count;
  }

  void enable(SessionId session, const TrackingOptions& options);
  void disable(SessionId session);

  // The session has executed a command that reads the key.
  void remember(SessionId session, std::string_view key);
  // The session's command is over: CLIENT CACHING holds for one command, or one transaction.
  void command_finished(Session& session);

  // `writer`: the session whose command runs; 0: none. Its own invalidations follow its answer.
  void key_modified(const Entry& entry, SessionId writer);
  void emptying(SessionId writer);
  // No more keys are remembered than tracking-table-max-keys; who has read one that is forgotten is
  // told.
  void enforce_key_limit(SessionId writer);
  void send_deferred();    // after the answer
  void send_broadcasts();  // when everything that followed from the command is done

 private:
  using Readers = std::map<std::string, std::vector<SessionId>, std::less<>>;

  void invalidate(Readers::iterator key, SessionId writer, bool key_changed);
  void notify(SessionId session, Reply keys);
  void notify_or_defer(SessionId session, SessionId writer, Reply keys);
  void broadcast(const std::string& prefix, const std::vector<SessionId>& listeners);

  Instance& server_;
  std::size_t sessions_ = 0;
  Readers readers_;  // of a name in any database
  std::map<std::string, std::vector<SessionId>, std::less<>> prefixes_;
  std::vector<std::pair<SessionId, Reply>> deferred_;         // for the session whose command runs
  std::map<std::string, SessionId, std::less<>> broadcasts_;  // keys, and who changed them first
};

}  // namespace holdfast::sim::redis
