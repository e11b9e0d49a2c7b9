// token-order: of one lock, if g1's acquire returned before g2's winning attempt was sent, g2's
// fencing token is the higher one; and no two grants share a token.
//
// "Before" is the total order of events; what overlaps may come in either order.
//
// Not judged: no lock gave fencing tokens to two grants.
#include <algorithm>

#include "reports/check/invariants.h"

namespace holdfast::check {
namespace {

class TokenOrder {
 public:
  TokenOrder(Case& one, LockIndex lock)
      : case_(one), grants_(one.workspace.active), highest_(one.workspace.counts) {
    grants_.clear();
    for (const GrantIndex index : one.timeline.acquired) {
      const Grant& grant = one.grant(index);
      if (grant.lock == lock && grant.fencing_token > 0) grants_.push_back(index);
    }
  }

  // True when two grants had a token.
  bool judge() {
    if (grants_.size() < 2) return false;
    order();
    share();
    return true;
  }

 private:
  std::int64_t token(GrantIndex index) const { return case_.grant(index).fencing_token; }

  // Grants are in the order of their return: those that had returned before a sending are the
  // first so many, and the highest token among them is what the new one must be above.
  void order() {
    highest_.clear();
    for (const GrantIndex index : grants_) {
      const bool higher = highest_.empty() || token(index) > token(highest_.back());
      highest_.push_back(higher ? index : highest_.back());
    }
    for (const GrantIndex index : grants_) {
      const Moment& sent = case_.grant(index).sent;
      const auto end = std::partition_point(grants_.begin(), grants_.end(), [&](GrantIndex other) {
        return case_.grant(other).returned.before(sent);
      });
      if (end == grants_.begin()) continue;
      const GrantIndex before = highest_[static_cast<std::size_t>(end - grants_.begin()) - 1];
      if (token(before) >= token(index)) witness(before, index);
    }
  }

  // Of grants that overlapped; what one after the other shared has been told.
  void share() {
    std::sort(grants_.begin(), grants_.end(), [&](GrantIndex a, GrantIndex b) {
      return token(a) != token(b) ? token(a) < token(b) : a < b;
    });
    for (std::size_t i = 1; i < grants_.size(); ++i) {
      const GrantIndex a = grants_[i - 1];
      const GrantIndex b = grants_[i];
      if (token(a) != token(b)) continue;
      const Grant& one = case_.grant(a);
      const Grant& other = case_.grant(b);
      if (one.returned.before(other.sent) || other.returned.before(one.sent)) continue;
      witness(a, b);
    }
  }

  void witness(GrantIndex first, GrantIndex second) {
    const Grant& a = case_.grant(first);
    const Grant& b = case_.grant(second);
    const Nanos known = std::max(a.returned.at, b.returned.at);
    Witness& witness = case_.violated(Invariant::token_order, first, second);
    witness.first = a.section;
    witness.second = b.section;
    witness.overlap = {known, known};
    add_event(witness, b.sent.event);
  }

  Case& case_;
  std::vector<GrantIndex>& grants_;   // of the lock, with a token
  std::vector<GrantIndex>& highest_;  // by position in grants_: the highest token up to there
};

}  // namespace

void token_order(Case& one) {
  bool judged = false;
  const std::size_t locks = one.history.setup.locks.size();
  for (std::size_t lock = 0; lock < locks; ++lock) {
    judged = TokenOrder(one, static_cast<LockIndex>(lock)).judge() || judged;
  }
  one.close(Invariant::token_order, judged ? "" : "no two grants with fencing tokens");
}

}  // namespace holdfast::check
