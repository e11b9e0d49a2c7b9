// Implements WATCH: makes a session's EXEC fail if a watched key changes.
#pragma once

#include <string_view>
#include <vector>

#include "sim/redis/server.h"
#include "sim/redis/store/key_listener.h"
#include "sim/redis/store/key_map.h"

namespace holdfast::sim::redis {

class Instance;

struct WatchedKey {
  KeyName key;
  // The key was already expired at WATCH, so its removal does not abort the transaction.
  bool was_expired = false;
};

class Watches {
 public:
  explicit Watches(Instance& server) : server_(server) {}
  void reset() { sessions_.clear(); }
  bool any() const { return !sessions_.empty(); }

  void add(SessionId session, KeyView key);
  void forget(SessionId session);             // Unwatches all keys of the session.
  bool has_expired(SessionId session) const;  // Returns true if a key has expired since WATCH.

  void key_modified(const Entry& entry);
  void before_flush(int database);

 private:
  template <class Changed>
  void touch(const std::vector<SessionId>& watching, KeyView key, Changed changed);
  bool exists(KeyView key) const;

  Instance& server_;
  KeyMap<std::vector<SessionId>> sessions_;
};

}  // namespace holdfast::sim::redis
