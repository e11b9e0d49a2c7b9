// The entries of a stream. Consumer groups are not simulated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/core/wide_integer.h"

namespace holdfast::sim::redis {

// An entry's ID: the milliseconds in the upper 64 bits, and the sequence number in the lower.
using StreamId = Unsigned128;
inline constexpr StreamId kMaxStreamId = ~StreamId{0};

// Parses "5-1", or "5" as an ID with the sequence number `sequence`. Returns nullopt if invalid.
std::optional<StreamId> parse_stream_id(std::string_view text, std::uint64_t sequence = 0);
std::string stream_id_text(StreamId id);

struct StreamEntry {
  StreamId id = 0;
  StreamId node = 0;  // The ID that began the entry's node. Trimming with "~" removes whole nodes.
  std::vector<std::string> words;  // Alternates between fields and values.

  friend bool operator==(const StreamEntry&, const StreamEntry&) = default;
};

struct Stream {
  std::vector<StreamEntry> entries = {};  // In ascending order of ID.
  StreamId last_id = 0;                   // The highest ID ever added.
  // What was added to the last node, including entries that were deleted since.
  std::size_t node_entries = 0;
  std::size_t node_bytes = 0;

  void append(StreamId id, std::vector<std::string> words);  // `id` must exceed last_id.
  std::size_t count_below(StreamId id) const;
  bool has_entry_after(StreamId id) const { return !entries.empty() && entries.back().id > id; }

  friend bool operator==(const Stream&, const Stream&) = default;
};

}  // namespace holdfast::sim::redis
