// truthful-outcome: the result of acquire or release was true at some instant during the call.
//
// - released: the lease was valid when the call began, and the call deleted the key on a quorum.
// - already_expired: the lease ended, by the owner's clock, before the call returned.
// - not_owner: a quorum of nodes held another token, and the conditions of `released` are not met.
// - taken: so many nodes held another token that no quorum was left.
//
// In addition, an uncontended acquire must succeed if no fault has occurred and Setup::low_latency
// is set. Ambiguous cases favour the lock: a node counts if it held another token at any instant of
// the call, even as a replica. Setup::slack widens the call on both sides.
//
// Not checked for protocol files and drivers, or if no call returned one of these results.
#include <algorithm>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

using history::AcquireOutcome;
using history::ReleaseOutcome;

class Outcomes {
 public:
  explicit Outcomes(CheckContext& context)
      : context_(context), slack_(context.history.setup.slack) {}

  // Checks the result of the acquire call. Returns false if the result cannot be verified.
  bool acquire(GrantIndex index) {
    const Grant& grant = context_.grant(index);
    if (!grant.returned.happened() || grant.acquired) return false;

    // "taken" is true only if others held more nodes than a quorum can spare.
    const Interval call = with_slack(grant.called.at, grant.returned.at);
    const std::size_t nodes = context_.lock(grant.lock).nodes.size();
    const std::size_t spare = nodes - context_.lock(grant.lock).quorum;
    const bool taken = grant.acquire_outcome == AcquireOutcome::taken;
    if ((taken && !held_by_others(index, call, spare + 1)) || should_have_succeeded(index, call)) {
      context_.add_violation_of_call(index, LockCall::acquire, grant.called, grant.returned);
    }
    return taken || context_.history.setup.low_latency;
  }

  // Checks the result of the release call. Returns false if the result cannot be verified.
  bool release(GrantIndex index) {
    const Grant& grant = context_.grant(index);
    if (!grant.release_returned.happened() || !grant.release_called.happened()) return false;
    const Interval call = with_slack(grant.release_called.at, grant.release_returned.at);
    const std::uint32_t quorum = context_.lock(grant.lock).quorum;

    bool truth = true;
    switch (grant.release_outcome.value_or(ReleaseOutcome::unknown)) {
      case ReleaseOutcome::released:
        truth = grant.window.end >= call.begin && deleted_on(index, call, quorum);
        break;
      case ReleaseOutcome::already_expired:
        // This result is untrue only if the lease was valid at the release call, and outlasted it.
        truth = grant.window_end != grant.release_called.event || grant.valid_until < 0 ||
                grant.valid_until <= call.end;
        break;
      case ReleaseOutcome::not_owner:
        truth = held_by_others(index, call, quorum) &&
                !(grant.window.end >= call.begin && deleted_on(index, call, quorum));
        break;
      default:
        return false;
    }
    if (!truth) {
      context_.add_violation_of_call(index, LockCall::release, grant.release_called,
                                     grant.release_returned);
    }
    return true;
  }

 private:
  Interval with_slack(Nanos called, Nanos returned) const {
    return {called - slack_, returned + slack_};
  }

  // Returns true if `enough` nodes held another grant's token at some instant of the call.
  bool held_by_others(GrantIndex index, const Interval& call, std::size_t enough) {
    if (keys_.empty()) {
      for (const KeySpan& key : context_.timeline.key_spans) {
        keys_.add(OverlapIndex::key_of(key.lock, key.node), {key.from, key.to},
                  context_.grant(key.grant).outer);
      }
      keys_.build();
    }

    // Widen the call by 1 ns, so that a key that only touches it counts.
    std::size_t count = 0;
    for (NodeId node = 1; node < static_cast<NodeId>(context_.history.nodes.size()); ++node) {
      const std::uint32_t key = OverlapIndex::key_of(context_.grant(index).lock, node);
      if (keys_.overlaps(key, {call.begin - 1, call.end + 1}, index)) ++count;
    }
    return count >= enough;
  }

  // Returns true if the owner deleted the grant's key on `enough` nodes during the call.
  bool deleted_on(GrantIndex index, const Interval& call, std::size_t enough) {
    const Grant& grant = context_.grant(index);
    const auto& key_writes = context_.timeline.key_writes;
    auto& nodes = context_.workspace.active;
    nodes.clear();

    // Search the clients' writes during the call. A write without a next span is a deletion.
    const auto from = std::partition_point(
        key_writes.begin(), key_writes.end(),
        [&](const KeyWrite& write) { return context_.event(write.event).at < call.begin; });
    for (auto write = from; write != key_writes.end(); ++write) {
      const Event& event = context_.event(write->event);
      if (event.at > call.end) break;
      const KeySpan& previous = context_.timeline.key_spans[write->previous];
      if (write->next != 0 || event.actor != grant.actor || previous.lock != grant.lock) continue;
      if (!context_.timeline.backs(previous, index)) continue;
      if (std::ranges::count(nodes, previous.node) == 0) nodes.push_back(previous.node);
      if (nodes.size() >= enough) return true;
    }
    return false;
  }

  // Returns true if the acquire failed although the network was fast, no fault had occurred, and
  // nobody else held or requested the lock.
  bool should_have_succeeded(GrantIndex index, const Interval& call) {
    const Grant& grant = context_.grant(index);
    const auto outcome = grant.acquire_outcome;
    const bool failed = outcome == AcquireOutcome::taken || outcome == AcquireOutcome::too_late ||
                        outcome == AcquireOutcome::unreachable ||
                        outcome == AcquireOutcome::refused;

    if (!failed || !context_.history.setup.low_latency || context_.timeline.had_disruption) {
      return false;
    }
    const std::vector<EventIndex>& faults = context_.timeline.faults;
    if (!faults.empty() && faults.front() < grant.returned.event) return false;
    return !held_by_others(index, call, 1) && !others_called(index);
  }

  // Returns true if another grant of the lock was being acquired or held during this acquire call.
  bool others_called(GrantIndex index) {
    if (calls_.empty()) {
      for (const GrantIndex each : context_.timeline.calls) {
        const Grant& other = context_.grant(each);
        calls_.add(other.lock, {other.called.event, other.finished().event}, each);
      }
      calls_.build();
    }

    const Grant& grant = context_.grant(index);
    return calls_.overlaps(grant.lock, {grant.called.event, grant.returned.event}, index);
  }

  CheckContext& context_;
  Nanos slack_;
  OverlapIndex keys_;   // Both indexes are built on first use.
  OverlapIndex calls_;  // From the call to the failure or release, in event indices.
};

}  // namespace

// Checks the acquire and the release of each outermost grant of the lock core.
void check_truthful_outcome(CheckContext& context) {
  Outcomes outcomes(context);
  bool checked = false;
  const auto count = static_cast<GrantIndex>(context.timeline.grants.size());
  for (GrantIndex i = 1; i < count; ++i) {
    const Grant& grant = context.grant(i);
    if (grant.outer != i || grant.claim != history::Claim::handle) continue;
    checked = outcomes.acquire(i) || checked;
    checked = outcomes.release(i) || checked;
  }
  context.finish(checked ? "" : "no call returned a verifiable result");
}

}  // namespace holdfast::check
