// Answers overlap queries on a fixed set of intervals in logarithmic time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "reports/check/interval.h"

namespace holdfast::check {

// Each interval has a key, such as a lock, and an owner, such as a client. Call add() for all
// intervals, then build(), and then the queries.
class OverlapIndex {
 public:
  static constexpr std::uint64_t kNoOwner = UINT64_MAX;
  static std::uint32_t key_of(std::uint16_t a, std::uint16_t b) {
    return std::uint32_t{a} << 16 | b;
  }

  bool empty() const { return entries_.empty(); }
  void clear() { entries_.clear(); }
  void add(std::uint32_t key, Interval interval, std::uint64_t owner = 0) {
    entries_.push_back({key, interval.begin, interval.end, owner});
  }

  // Sorts the entries, and turns the end of each into the running maximum that Entry describes.
  void build() {
    if (!std::is_sorted(entries_.begin(), entries_.end())) {
      std::sort(entries_.begin(), entries_.end());
    }

    for (std::size_t i = 1; i < entries_.size(); ++i) {
      Entry& entry = entries_[i];
      Entry earlier = entries_[i - 1];
      if (earlier.key != entry.key) continue;

      // `entry` keeps the later end and its owner. The other end may then raise `others_end`.
      if (earlier.end > entry.end) {
        std::swap(earlier.end, entry.end);
        std::swap(earlier.owner, entry.owner);
      }
      entry.others_end = earlier.others_end;
      if (earlier.owner != entry.owner) entry.others_end = std::max(entry.others_end, earlier.end);
    }
  }

  // Returns the latest end of the key's intervals that begin before `time`, or INT64_MIN if there
  // are none. Ignores the intervals of the owner `except`.
  history::Nanos latest_end(std::uint32_t key, history::Nanos time,
                            std::uint64_t except = kNoOwner) const {
    const auto next = std::lower_bound(entries_.begin(), entries_.end(), Entry{key, time});
    if (next == entries_.begin() || next[-1].key != key) return INT64_MIN;
    return next[-1].owner == except ? next[-1].others_end : next[-1].end;
  }
  bool overlaps(std::uint32_t key, Interval interval, std::uint64_t except) const {
    return latest_end(key, interval.end, except) > interval.begin;
  }

 private:
  // After build(), `end` is the maximum over this and all earlier entries of the key. `owner` is
  // the owner of that interval, and `others_end` is the maximum over all other owners.
  struct Entry {
    std::uint32_t key = 0;
    history::Nanos begin = 0, end = 0;
    std::uint64_t owner = 0;
    history::Nanos others_end = INT64_MIN;
    bool operator<(const Entry& other) const {
      return std::tie(key, begin) < std::tie(other.key, other.begin);
    }
  };
  std::vector<Entry> entries_;
};

}  // namespace holdfast::check
