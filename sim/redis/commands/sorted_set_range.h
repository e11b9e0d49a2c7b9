// Range queries on sorted sets, by rank, by score or by name.
#pragma once

#include <cstdint>
#include <string_view>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

enum class RangeBy : std::uint8_t { rank, score, name };

// The ranks [first, first + count), where rank 0 has the lowest score.
struct RankRange {
  std::size_t first = 0;
  std::size_t count = 0;
};

struct ScoreBound {
  double score = 0;
  bool exclusive = false;
};

// The min and max arguments of a command. Redis parses them before it looks up the key.
struct RangeQuery {
  RangeBy by = RangeBy::rank;
  std::int64_t ranks[2] = {};
  ScoreBound scores[2];
  std::string_view names[2];  // Each is "-", "+", or a name after "(" or "[".

  // Parses the arguments at the indexes `low` and `high`. Throws CommandError if they are invalid.
  RangeQuery(const Execution& run, RangeBy kind, std::size_t low, std::size_t high);
  // Returns the matching ranks. `reverse` iterates from the highest score. A query by score or name
  // omits the first `skipped` matches.
  RankRange select(const SortedSet& set, bool reverse, std::size_t skipped = 0) const;
};

}  // namespace holdfast::sim::redis
