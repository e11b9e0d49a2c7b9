// truthful-outcome: what acquire and release answered was true at some instant of the call.
//
//   released          the promise lasted until the call, and within the call the owner's commands
//                     deleted the grant's key on a quorum of nodes
//   already_expired   the lease was over, by the owner's clock, before the call returned
//   not_owner         each node of a quorum held another token at some instant of the call, and not
//                     because the owner's commands had deleted the key of a lease there that had
//                     lasted until the call
//   taken             so many nodes held another token, each at some instant of the call, that no
//                     quorum was left
//
// And an acquire that nobody contends succeeds when nothing has happened to the world: no fault so
// far, no other token on any node and no other acquire call during it, and answers that come in
// time (Setup::calm).
//
// Every doubt is the lock's: a node counts as holding another token when it did so at any instant
// of the call, also a node that clients are not told of. Live, a call is longer by the slack on
// both sides. The answers of a lock that is given as data are not judged: its file claims none.
//
// Not judged: the world does not see the servers' keys, or no lock of ours has answered anything
// that can be looked up there.
#include <algorithm>

#include "reports/check/invariants.h"

namespace holdfast::check {
namespace {

// AcquireOutcome and ReleaseOutcome as events carry them.
constexpr std::int64_t kTaken = 1, kTooLate = 2, kUnreachable = 4, kRefused = 5;
constexpr std::int64_t kWasReleased = 0, kAlreadyExpired = 1, kNotOwner = 2;

class Outcomes {
 public:
  explicit Outcomes(Case& one) : case_(one), slack_(one.history.setup.slack) {
    const auto& faults = one.timeline.faults;
    if (!faults.empty()) first_fault_ = faults.front();
  }

  // False when it has answered nothing that is judged.
  bool acquire(GrantIndex index) {
    const Grant& grant = case_.grant(index);
    if (!grant.returned.happened() || grant.acquired) return false;
    const Interval call = window(grant.called.at, grant.returned.at);
    const std::size_t nodes = case_.lock(grant.lock).nodes.size();
    const std::size_t spare = nodes - case_.lock(grant.lock).quorum;
    const bool taken = grant.acquire_outcome == kTaken;
    if ((taken && !others_on(index, call, spare + 1)) || should_have_succeeded(index, call)) {
      witness(index, grant.called, grant.returned);
    }
    return taken || case_.history.setup.calm;
  }

  bool release(GrantIndex index) {
    const Grant& grant = case_.grant(index);
    if (!grant.release_returned.happened() || !grant.release_called.happened()) return false;
    const Interval call = window(grant.release_called.at, grant.release_returned.at);
    const std::uint32_t quorum = case_.lock(grant.lock).quorum;
    bool truth = true;
    switch (grant.release_outcome) {
      case kWasReleased:
        truth = grant.promise.end >= call.begin && deleted_on(index, call, quorum);
        break;
      case kAlreadyExpired:
        truth = grant.promise_end != grant.release_called.event || grant.valid_until < 0 ||
                grant.valid_until <= call.end;
        break;
      case kNotOwner:
        truth = others_on(index, call, quorum) &&
                !(grant.promise.end >= call.begin && deleted_on(index, call, quorum));
        break;
      default:
        return false;
    }
    if (!truth) witness(index, grant.release_called, grant.release_returned);
    return true;
  }

 private:
  Interval window(Nanos called, Nanos returned) const {
    return {called - slack_, returned + slack_};
  }

  // Notes a node; true when it is the `enough`-th different one.
  bool another(NodeId node, std::size_t enough) {
    auto& seen = case_.workspace.active;
    if (std::find(seen.begin(), seen.end(), GrantIndex{node}) == seen.end()) seen.push_back(node);
    return seen.size() >= enough;
  }

  // Whether that many nodes held a token of another grant, each at some instant of the call.
  bool others_on(GrantIndex index, const Interval& call, std::size_t enough) {
    const auto& holdings = case_.timeline.holdings;
    case_.workspace.active.clear();
    for (std::size_t i = holdings.size(); i-- > 1;) {
      const Holding& holding = holdings[i];
      if (holding.lock != case_.grant(index).lock || holding.from > call.end) continue;
      if (holding.to < call.begin || case_.timeline.backs(holding, index)) continue;
      if (another(holding.node, enough)) return true;
    }
    return false;
  }

  // Whether the owner's commands deleted keys of the grant on that many nodes within the call.
  bool deleted_on(GrantIndex index, const Interval& call, std::size_t enough) {
    const Grant& grant = case_.grant(index);
    const auto& touches = case_.timeline.touches;
    case_.workspace.active.clear();
    const auto from = std::partition_point(touches.begin(), touches.end(), [&](const Touch& touch) {
      return case_.event(touch.event).at < call.begin;
    });
    for (auto touch = from; touch != touches.end(); ++touch) {
      const Event& event = case_.event(touch->event);
      if (event.at > call.end) break;
      const Holding& previous = case_.timeline.holdings[touch->previous];
      if (touch->next != 0 || event.actor != grant.actor || previous.lock != grant.lock) continue;
      if (!case_.timeline.backs(previous, index)) continue;
      if (another(previous.node, enough)) return true;
    }
    return false;
  }

  bool should_have_succeeded(GrantIndex index, const Interval& call) {
    const Grant& grant = case_.grant(index);
    const std::int64_t outcome = grant.acquire_outcome;
    const bool failed =
        outcome == kTaken || outcome == kTooLate || outcome == kUnreachable || outcome == kRefused;
    if (!failed || !case_.history.setup.calm || case_.timeline.reachability) return false;
    if (first_fault_ != kNoEvent && first_fault_ < grant.returned.event) return false;
    return !others_on(index, call, 1) && !others_called(index);
  }

  bool others_called(GrantIndex index) const {
    const Grant& grant = case_.grant(index);
    const auto& grants = case_.timeline.grants;
    return std::any_of(grants.begin() + 1, grants.end(), [&](const Grant& other) {
      if (&other == &grant || other.lock != grant.lock) return false;
      const bool over = other.returned.happened() && other.returned.before(grant.called);
      const bool later = grant.returned.before(other.called);
      return !(over && !other.acquired) && !(over && other.release_returned.before(grant.called)) &&
             !later;
    });
  }

  void witness(GrantIndex index, const Moment& called, const Moment& returned) {
    Witness& witness = case_.violated(Invariant::truthful_outcome, index, 0);
    witness.first = {called.at, returned.at};
    witness.overlap = {returned.at, returned.at};
    add_event(witness, called.event);
    add_event(witness, returned.event);
  }

  Case& case_;
  Nanos slack_;
  EventIndex first_fault_ = kNoEvent;
};

}  // namespace

void truthful_outcome(Case& one) {
  const auto& evidence = one.history.setup.evidence;
  if (!evidence.server_keys || !evidence.handle) {
    one.close(Invariant::truthful_outcome, "no record of the servers' keys or of the handle");
    return;
  }
  Outcomes outcomes(one);
  bool judged = false;
  const auto count = static_cast<GrantIndex>(one.timeline.grants.size());
  for (GrantIndex i = 1; i < count; ++i) {
    const Grant& grant = one.grant(i);
    if (grant.outer != i || one.lock(grant.lock).belief != history::Belief::handle) continue;
    judged = outcomes.acquire(i) || judged;
    judged = outcomes.release(i) || judged;
  }
  one.close(Invariant::truthful_outcome, judged ? "" : "no answer that can be looked up");
}

}  // namespace holdfast::check
