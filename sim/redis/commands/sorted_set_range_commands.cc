// Sorted set commands that select members by rank, by score or, for BullMQ, by name.
#include <algorithm>
#include <cstdint>
#include <string_view>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/sorted_set_helpers.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// -- Range queries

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

ScoreBound read_score(std::string_view text) {
  const bool exclusive = text.starts_with('(');
  const auto score = parse_score_bound(text.substr(exclusive ? 1 : 0));
  if (!score) throw CommandError("ERR min or max is not a float");
  return {*score, exclusive};
}

// Returns true if `score` lies before the start of the range or, if `upper`, before its end.
bool below(const ScoreBound& bound, double score, bool upper) {
  return bound.exclusive == upper ? score < bound.score : score <= bound.score;
}

std::string_view read_name(std::string_view text) {
  if (text == "-" || text == "+" || text.starts_with('(') || text.starts_with('[')) return text;
  throw CommandError("ERR min or max not valid string range item");
}

bool below(std::string_view bound, std::string_view name, bool upper) {
  if (bound == "-" || bound == "+") return bound == "+";
  return bound.starts_with('(') == upper ? name < bound.substr(1) : name <= bound.substr(1);
}

RankRange by_rank(std::int64_t first, std::int64_t last, std::size_t size, bool reverse) {
  const auto count = static_cast<std::int64_t>(size);
  if (first < 0) first = std::max<std::int64_t>(first + count, 0);
  if (last < 0) last += count;
  last = std::min(last, count - 1);
  if (first > last) return {};
  const std::int64_t lowest = reverse ? count - 1 - last : first;
  return {static_cast<std::size_t>(lowest), static_cast<std::size_t>(last - first + 1)};
}

RangeQuery::RangeQuery(const Execution& run, RangeBy kind, std::size_t low, std::size_t high)
    : by(kind) {
  if (by == RangeBy::rank) {
    ranks[0] = run.integer(low);
    ranks[1] = run.integer(high);
  } else if (by == RangeBy::name) {
    names[0] = read_name(run[low]);
    names[1] = read_name(run[high]);
  } else {
    scores[0] = read_score(run[low]);
    scores[1] = read_score(run[high]);
  }
}

RankRange RangeQuery::select(const SortedSet& set, bool reverse, std::size_t skipped) const {
  using Member = SortedSet::Member;
  if (by == RangeBy::rank) return by_rank(ranks[0], ranks[1], set.size(), reverse);
  const auto count_below = [&](bool upper) {
    return set.count_before([&](const Member& each) {
      return by == RangeBy::name ? below(names[upper], each.name, upper)
                                 : below(scores[upper], each.value, upper);
    });
  };

  const std::size_t first = count_below(false);
  const std::size_t end = count_below(true);
  if (end <= first || end - first <= skipped) return {};
  return {reverse ? first : first + skipped, end - first - skipped};
}

// -- Commands

// Describes the arguments of one ZRANGE variant.
struct RangeSyntax {
  RangeBy by = RangeBy::rank;
  bool reverse = false;
  bool has_mode_options = false;  // The command accepts BYSCORE, BYLEX and REV.
};

struct RangeOptions {
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;
};

void read_range_options(Execution& run, RangeSyntax& syntax, RangeOptions& options) {
  bool by_given = !syntax.has_mode_options;
  bool reverse_given = !syntax.has_mode_options;
  for (std::size_t i = 4; i < run.size(); ++i) {
    if (equals_lowercase(run[i], "withscores")) {
      options.with_scores = true;
    } else if (equals_lowercase(run[i], "limit") && i + 2 < run.size()) {
      options.offset = run.integer(i + 1);
      options.limit = run.integer(i + 2);
      i += 2;
    } else if (!reverse_given && equals_lowercase(run[i], "rev")) {
      syntax.reverse = reverse_given = true;
    } else if (!by_given && equals_lowercase(run[i], "bylex")) {
      syntax.by = RangeBy::name;
      by_given = true;
    } else if (!by_given && equals_lowercase(run[i], "byscore")) {
      syntax.by = RangeBy::score;
      by_given = true;
    } else {
      throw CommandError(kSyntaxError);
    }
  }
}

// Applies LIMIT, whose offset counts from the highest score if `reverse` is set.
RankRange apply_limit(const RangeQuery& query, const SortedSet& set, bool reverse,
                      const RangeOptions& options) {
  if (query.by == RangeBy::rank) return query.select(set, reverse);
  if (options.offset < 0) return {};
  const RankRange range = query.select(set, reverse, static_cast<std::size_t>(options.offset));
  if (options.limit < 0) return range;
  const std::size_t count = std::min(range.count, static_cast<std::size_t>(options.limit));
  return {reverse ? range.first + range.count - count : range.first, count};
}

void range_generic(Execution& run, RangeSyntax syntax) {
  RangeOptions options;
  read_range_options(run, syntax, options);
  if (syntax.by == RangeBy::rank && options.limit != -1) {
    return run.error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (syntax.by == RangeBy::name && options.with_scores) {
    return run.error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }

  const bool high_first = syntax.reverse && syntax.by != RangeBy::rank;
  const RangeQuery query(run, syntax.by, high_first ? 3 : 2, high_first ? 2 : 3);
  const Entry* entry = run.read(run[1], ValueType::sorted_set);
  run.array();
  if (entry == nullptr) return;
  const SortedSet& set = entry->value.sorted;
  const RankRange range = apply_limit(query, set, syntax.reverse, options);
  for (std::size_t i = 0; i < range.count; ++i) {
    const std::size_t rank = syntax.reverse ? range.first + range.count - 1 - i : range.first + i;
    reply_member(run, set[rank], options.with_scores, true);
  }
}

void zrange(Execution& run) { range_generic(run, {RangeBy::rank, false, true}); }
void zrevrange(Execution& run) { range_generic(run, {RangeBy::rank, true, false}); }
void zrangebyscore(Execution& run) { range_generic(run, {RangeBy::score, false, false}); }
void zrevrangebyscore(Execution& run) { range_generic(run, {RangeBy::score, true, false}); }
void zrangebylex(Execution& run) { range_generic(run, {RangeBy::name, false, false}); }
void zrevrangebylex(Execution& run) { range_generic(run, {RangeBy::name, true, false}); }

template <RangeBy By>
void count_range(Execution& run) {
  const RangeQuery query(run, By, 2, 3);
  const Entry* entry = run.read(run[1], ValueType::sorted_set);
  const std::size_t found = entry == nullptr ? 0 : query.select(entry->value.sorted, false).count;
  run.number(static_cast<std::int64_t>(found));
}

template <RangeBy By>
void remove_range(Execution& run) {
  const RangeQuery query(run, By, 2, 3);
  Entry* entry = run.find(run[1], ValueType::sorted_set);
  RankRange range;
  if (entry != nullptr) range = query.select(entry->value.sorted, false);
  run.number(static_cast<std::int64_t>(range.count));
  if (range.count == 0) return;
  entry->value.sorted.erase_ranks(range.first, range.count);
  run.data.collection_modified(*entry, EventClass::sorted_set, run.spec.name);
  run.propagate_verbatim(static_cast<std::int64_t>(range.count));
}

constexpr CommandSpec kSortedSetRangeCommands[] = {
    {"zrange", -4, kReads, 1, 1, 1, zrange},
    {"zrevrange", -4, kReads, 1, 1, 1, zrevrange},
    {"zrangebyscore", -4, kReads, 1, 1, 1, zrangebyscore},
    {"zrevrangebyscore", -4, kReads, 1, 1, 1, zrevrangebyscore},
    {"zcount", 4, kReads | kFast, 1, 1, 1, count_range<RangeBy::score>},
    {"zrangebylex", -4, kReads, 1, 1, 1, zrangebylex},
    {"zrevrangebylex", -4, kReads, 1, 1, 1, zrevrangebylex},
    {"zlexcount", 4, kReads | kFast, 1, 1, 1, count_range<RangeBy::name>},
    {"zremrangebyrank", 4, kWrites, 1, 1, 1, remove_range<RangeBy::rank>},
    {"zremrangebyscore", 4, kWrites, 1, 1, 1, remove_range<RangeBy::score>},
};

}  // namespace

std::span<const CommandSpec> sorted_set_range_commands() { return kSortedSetRangeCommands; }

}  // namespace holdfast::sim::redis
