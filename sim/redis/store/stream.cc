#include "sim/redis/store/stream.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

namespace holdfast::sim::redis {

namespace {

// Parses half of an ID. Like Redis, it accepts leading spaces, zeros and a plus sign.
std::optional<std::uint64_t> parse_id_part(std::string_view text) {
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const std::uint64_t value = std::strtoull(copy.c_str(), &end, 10);
  if (errno != 0 || end == copy.c_str() || *end != '\0' || copy[0] == '-') return std::nullopt;
  return value;
}

}  // namespace

std::optional<StreamId> parse_stream_id(std::string_view text, std::uint64_t sequence) {
  const std::size_t dash = text.find('-');
  const auto high = parse_id_part(text.substr(0, dash));
  const auto low = dash == text.npos ? sequence : parse_id_part(text.substr(dash + 1));
  if (!high || !low) return std::nullopt;
  return StreamId{*high} << 64 | *low;
}

std::string stream_id_text(StreamId id) {
  return std::to_string(static_cast<std::uint64_t>(id >> 64)) + "-" +
         std::to_string(static_cast<std::uint64_t>(id));
}

void Stream::append(StreamId id, std::vector<std::string> words) {
  // The defaults of stream-node-max-entries and stream-node-max-bytes.
  constexpr std::size_t kMaxNodeEntries = 100;
  constexpr std::size_t kMaxNodeBytes = 4096;
  // A listpack needs about 8 bytes for an entry's flags, ID and length, and 2 more than the text of
  // each word. It omits the field names if they are those of the node's first entry.
  std::size_t bytes = 8;
  for (std::size_t i = 1; i < words.size(); i += 2) bytes += words[i].size() + 2;

  const bool fits = node_entries < kMaxNodeEntries && node_bytes + bytes < kMaxNodeBytes;
  const bool begins_node = entries.empty() || !fits;
  if (begins_node) node_entries = node_bytes = 0;
  ++node_entries;
  node_bytes += bytes;
  entries.push_back({id, begins_node ? id : entries.back().node, std::move(words)});
  last_id = id;
}

std::size_t Stream::count_below(StreamId id) const {
  const auto at = std::ranges::lower_bound(entries, id, {}, &StreamEntry::id);
  return static_cast<std::size_t>(at - entries.begin());
}

}  // namespace holdfast::sim::redis
