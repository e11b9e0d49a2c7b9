// Implements WATCH: makes a session's EXEC fail if a watched key changes.
#pragma once

#include <vector>

#include "sim/redis/clients/sessions.h"
#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

class Watches {
 public:
  Watches(Sessions& sessions, const Dataset& data) : sessions_(sessions), data_(data) {}
  void reset() { watchers_.clear(); }
  bool any() const { return !watchers_.empty(); }

  void add(SessionId session, KeyView key);
  void forget(SessionId session);             // Unwatches all keys of the session.
  bool has_expired(SessionId session) const;  // Returns true if a key has expired since WATCH.

  void key_modified(const Entry& entry) { touch({entry.database, entry.name}, !entry.present()); }
  void before_flush(int database);

 private:
  void touch(KeyView key, bool is_removed);
  bool is_expired(KeyView key) const;

  Sessions& sessions_;
  const Dataset& data_;
  KeyMap<std::vector<SessionId>> watchers_;
};

}  // namespace holdfast::sim::redis
