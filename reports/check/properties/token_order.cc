// token-order: the fencing tokens of a lock are unique and increase. If g1's acquire returned
// before g2's Grant::granted, g2 has the higher token. Concurrent acquires may get
// their tokens in either order. Readers are ignored, because they may share a token.
//
// Not checked unless a lock issued fencing tokens to at least two grants.
#include <algorithm>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

class TokenOrder {
 public:
  TokenOrder(CheckContext& context, LockIndex lock)
      : context_(context), grants_(context.workspace.active), highest_(context.workspace.counts) {
    grants_.clear();
    for (const GrantIndex index : context.timeline.of_lock[lock].acquired) {
      if (token(index) > 0 && !context.grant(index).reads) grants_.push_back(index);
    }
  }

  // Returns true if at least two grants had a fencing token.
  bool check() {
    if (grants_.size() < 2) return false;
    check_order();
    check_unique();
    return true;
  }

 private:
  std::int64_t token(GrantIndex index) const { return context_.grant(index).fencing_token; }

  // Checks that each token exceeds those of all earlier grants. grants_ is sorted by return time,
  // so the earlier grants form a prefix.
  void check_order() {
    // Find the grant with the highest token in each prefix.
    highest_.clear();
    for (const GrantIndex index : grants_) {
      const bool higher = highest_.empty() || token(index) > token(highest_.back());
      highest_.push_back(higher ? index : highest_.back());
    }

    // Compare each grant with the prefix that had returned before it was granted.
    for (const GrantIndex index : grants_) {
      const Moment& granted = context_.grant(index).granted;
      const auto end = std::partition_point(grants_.begin(), grants_.end(), [&](GrantIndex other) {
        return context_.grant(other).returned.before(granted);
      });
      if (end == grants_.begin()) continue;
      const GrantIndex before = highest_[static_cast<std::size_t>(end - grants_.begin()) - 1];
      if (token(before) >= token(index)) report(before, index);
    }
  }

  // Checks concurrent grants for duplicate tokens. check_order() reports all other duplicates.
  void check_unique() {
    std::ranges::sort(grants_, {}, [this](GrantIndex one) { return std::pair(token(one), one); });

    // Equal tokens are now adjacent.
    for (std::size_t i = 1; i < grants_.size(); ++i) {
      const GrantIndex a = grants_[i - 1];
      const GrantIndex b = grants_[i];
      if (token(a) != token(b)) continue;
      const Grant& first = context_.grant(a);
      const Grant& second = context_.grant(b);
      if (first.returned.before(second.granted) || second.returned.before(first.granted)) continue;
      report(a, b);
    }
  }

  void report(GrantIndex first, GrantIndex second) {
    const Grant& a = context_.grant(first);
    const Grant& b = context_.grant(second);
    const Nanos known = std::max(a.returned.at, b.returned.at);
    Finding& finding = context_.add_violation(first, second);
    finding.first = a.section;
    finding.second = b.section;
    finding.overlap = {known, known};
    add_event(finding, b.granted.event);
  }

  CheckContext& context_;
  std::vector<GrantIndex>& grants_;   // The lock's grants that have a fencing token.
  std::vector<GrantIndex>& highest_;  // The grant with the highest token in each prefix.
};

}  // namespace

void check_token_order(CheckContext& context) {
  bool checked = false;
  const std::size_t locks = context.history.setup.locks.size();
  for (std::size_t lock = 0; lock < locks; ++lock) {
    checked = TokenOrder(context, static_cast<LockIndex>(lock)).check() || checked;
  }
  context.finish(checked ? "" : "fewer than two fencing tokens were issued");
}

}  // namespace holdfast::check
