// A set ordered by score. Members with equal scores are ordered bytewise by name.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/redis/store/member_table.h"

namespace holdfast::sim::redis {

class SortedSet {
 public:
  using Member = MemberTable<double>::Member;  // `value` is the score, which is never NaN.
  static constexpr std::size_t kNone = NameIndex::kNone;

  std::size_t size() const { return order_.size(); }
  const Member& operator[](std::size_t rank) const { return members_[order_[rank]]; }
  const double* score(std::string_view name) const { return members_.find(name); }
  const MemberTable<double>& members() const { return members_; }
  std::size_t rank(std::string_view name) const;  // Returns kNone if `name` is not a member.
  // Returns the rank of the first member for which before(member) is false, by binary search.
  template <class Before>
  std::size_t count_before(Before before) const {
    const auto at = std::partition_point(
        order_.begin(), order_.end(), [&](std::uint32_t slot) { return before(members_[slot]); });
    return static_cast<std::size_t>(at - order_.begin());
  }

  void set(std::string_view name, double score);
  bool erase(std::string_view name);
  void erase_ranks(std::size_t first, std::size_t count);
  void clear() {
    members_.clear();
    order_.clear();
  }
  void copy_from(const SortedSet& other);
  bool equals(const SortedSet& other) const { return members_.equals(other.members_); }

 private:
  std::size_t rank_of(double score, std::string_view name) const;
  void sort();

  MemberTable<double> members_;
  std::vector<std::uint32_t> order_;  // Maps ranks to slots of members_.
};

}  // namespace holdfast::sim::redis
