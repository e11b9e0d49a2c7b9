// The interface through which Dataset signals key changes, in the same order as Redis.
#pragma once

#include <string_view>

#include "sim/redis/store/keyspace.h"

namespace holdfast::sim::redis {

// The classes of keyspace events. Each value is the letter used in notify-keyspace-events.
enum class EventClass : char {
  generic = 'g',
  string = '$',
  list = 'l',
  set = 's',
  hash = 'h',
  sorted_set = 'z',
  stream = 't',
  expired = 'x',
  evicted = 'e',
  added = 'n',   // A key was created. The alias "A" excludes this class.
  missed = 'm',  // A read found no key. The alias "A" excludes this class.
};

// A listener must not keep references to entries or modify the dataset.
class KeyListener {
 public:
  virtual ~KeyListener() = default;
  // Called after a key's value or TTL has changed, or after the key was deleted.
  virtual void key_modified(const Entry& entry) = 0;
  // Called instead of key_modified() when ZINTERSTORE overwrites an existing key. Redis does not
  // wake blocked clients in that case.
  virtual void key_replaced(const Entry& entry) = 0;
  // Called for each keyspace event, such as "set", "del" or "expired".
  virtual void key_event(const Entry& entry, EventClass kind, std::string_view event) = 0;
  // Called before one database, or kAllDatabases, is emptied.
  virtual void before_flush(int database) = 0;
};

inline constexpr int kAllDatabases = -1;

}  // namespace holdfast::sim::redis
