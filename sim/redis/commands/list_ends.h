// Helpers that push to and pop from either end of a list.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/redis/commands/command.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

enum class End : std::uint8_t { head, tail };

inline std::int64_t list_length(const Entry* entry) {
  return entry == nullptr ? 0 : static_cast<std::int64_t>(entry->value.list.size());
}

// Parses LEFT or RIGHT. Throws CommandError for another word.
inline End read_end(std::string_view word) {
  if (equals_lowercase(word, "left")) return End::head;
  if (equals_lowercase(word, "right")) return End::tail;
  throw CommandError(kSyntaxError);
}

inline void push_item(Execution& run, Entry& entry, End end, std::string_view item) {
  end == End::tail ? entry.value.list.push_back(item) : entry.value.list.push_front(item);
  run.data.list_appended(entry, item);
}
inline const std::string& end_item(const Entry& entry, End end) {
  const StringList& list = entry.value.list;
  return end == End::tail ? list[list.size() - 1] : list[0];
}
inline void drop_end(Entry& entry, End end) {
  end == End::tail ? entry.value.list.pop_back() : entry.value.list.pop_front();
}

// These functions return the name of the keyspace event.
inline std::string_view push_event(End end) { return end == End::tail ? "rpush" : "lpush"; }
inline std::string_view pop_event(End end) { return end == End::tail ? "rpop" : "lpop"; }

// Moves an item from list run[1] to list run[2] and replies with it. Returns false without a
// source.
bool move_item(Execution& run, End from, End to);

}  // namespace holdfast::sim::redis
