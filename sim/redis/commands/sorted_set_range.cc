#include "sim/redis/commands/sorted_set_range.h"

#include <algorithm>

#include "sim/redis/text/float_text.h"

namespace holdfast::sim::redis {

namespace {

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

}  // namespace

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

}  // namespace holdfast::sim::redis
