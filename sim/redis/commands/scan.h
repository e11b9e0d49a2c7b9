// Shared code of SCAN, HSCAN, SSCAN and ZSCAN. A scan goes from the newest item to the oldest, and
// the cursor is the sequence number of the next item. An item that exists during the whole scan is
// returned exactly once. Items added later are skipped, so every scan terminates.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/redis/commands/command.h"
#include "sim/redis/store/member_table.h"

namespace holdfast::sim::redis {

struct ScanOptions {
  std::uint64_t cursor = 0;
  std::int64_t count = 10;
  std::string_view pattern = "*";
  std::optional<std::string_view> type = {};  // Only SCAN has the TYPE option.

  bool matches(std::string_view name) const;
};

// Parses the cursor argument. Throws CommandError for invalid input.
std::uint64_t read_cursor(std::string_view argument);
// Parses MATCH, COUNT and (if `is_keys`) TYPE. Throws CommandError for invalid input.
void read_scan_options(Execution& run, std::size_t first, bool is_keys, ScanOptions& options);
// Sets the reply to ["0", []] and returns the inner array.
Reply& begin_scan_reply(Execution& run);
void set_next_cursor(Execution& run, std::uint64_t cursor);

// Implements HSCAN, SSCAN and ZSCAN. Calls Step(run, value, options, found) if the key exists.
template <ValueType Type, auto Step>
void scan_key(Execution& run) {
  ScanOptions options{.cursor = read_cursor(run[2])};
  const Entry* entry = run.read(run[1], Type);
  if (entry != nullptr) read_scan_options(run, 3, false, options);
  Reply& found = begin_scan_reply(run);
  if (entry != nullptr) Step(run, entry->value, options, found);
}

// Visits up to COUNT items, from the cursor downwards. The slots must be sorted by sequence number.
// visit(slot) returns false for an empty slot. Returns the next cursor, or 0 at the end.
template <class SequenceAt, class Visit>
std::uint64_t scan_slots(std::size_t slots, const ScanOptions& options, SequenceAt sequence_at,
                         Visit visit) {
  std::size_t end = slots;
  if (options.cursor != 0) {
    std::size_t low = 0;
    while (low < end) {
      const std::size_t middle = low + (end - low) / 2;
      sequence_at(middle) <= options.cursor ? low = middle + 1 : end = middle;
    }
  }
  for (std::int64_t left = options.count; end > 0 && left > 0; --end) {
    if (visit(end - 1)) --left;
  }
  return end == 0 ? 0 : sequence_at(end - 1);
}

// Performs one scan step on a large collection. Returns the next cursor.
template <class T, class Visitor>
std::uint64_t scan_members(const MemberTable<T>& table, const ScanOptions& options, Visitor visit) {
  return scan_slots(
      table.slots(), options, [&](std::size_t slot) { return table[slot].sequence; },
      [&](std::size_t slot) {
        if (!table[slot].occupied) return false;
        if (options.matches(table[slot].name)) visit(table[slot]);
        return true;
      });
}

}  // namespace holdfast::sim::redis
