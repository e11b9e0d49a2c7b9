// quorum-backed: throughout every validity window, a quorum of the lock's nodes holds a token of
// that grant which is unexpired by the node's own clock.
//
// The check uses server events instead of trusting the client. It needs no competing client, and it
// implies lease-exclusion.
// - For each address, the node that counts is the one to which clients are currently directed.
// - A crashed node still counts, because no client can take the key from it. The key is lost only
//   when the node restarts without it or another node takes over the address.
// - If several clients use the same token, the key counts for the client that set it.
// - Changes at the same instant are applied together, so a gap of zero length is not a violation.
//
// Not checked if the run has no validity window with a known end (see lease_exclusion.cc).
#include <algorithm>
#include <cstdint>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Follows the open validity windows of a lock, and counts the nodes that back each of them.
class QuorumTracker {
 public:
  explicit QuorumTracker(CheckContext& context)
      : context_(context),
        timeline_(context.timeline),
        active_(context.workspace.active),
        cells_(context.workspace.cells),
        quorum_lost_(context.workspace.moments) {
    cells_.assign(timeline_.cells(), 0);
    quorum_lost_.assign(timeline_.grants.size(), Moment());
  }

  // Returns true if this lock or an earlier one had a validity window to check.
  bool check(const LockTimeline& lock);

 private:
  Nanos next_begin() const;
  void step(Nanos now);
  void apply_changes(Nanos now);
  void assess(GrantIndex index, Nanos now);
  void retire(GrantIndex index);
  void witness(GrantIndex index, Nanos until);
  GrantIndex competitor(GrantIndex index) const;

  CheckContext& context_;
  const Timeline& timeline_;
  const LockTimeline* lock_ = nullptr;
  std::vector<GrantIndex>& active_;  // The grants whose validity window is open.
  std::vector<KeySpanIndex>& cells_;
  std::vector<Moment>& quorum_lost_;  // When each grant lost its quorum.
  std::size_t next_change_ = 0, next_grant_ = 0;
  EventIndex last_change_ = kNoEvent;
  bool checked_ = false;
};

// Steps through each instant at which a validity window begins or, while one is open, a key
// changes.
bool QuorumTracker::check(const LockTimeline& lock) {
  lock_ = &lock;
  active_.clear();
  next_change_ = next_grant_ = 0;
  last_change_ = kNoEvent;

  for (;;) {
    Nanos now = next_begin();
    if (!active_.empty() && next_change_ < lock_->changes.size()) {
      now = std::min(now, lock_->changes[next_change_].at);
    }
    if (now == INT64_MAX) break;
    step(now);
  }

  for (const GrantIndex index : active_) retire(index);
  return checked_;
}

Nanos QuorumTracker::next_begin() const {
  if (next_grant_ == lock_->acquired.size()) return INT64_MAX;
  return timeline_.grants[lock_->acquired[next_grant_]].returned.at;
}

// Advances to `now`, and checks every validity window that is open then.
void QuorumTracker::step(Nanos now) {
  // Retire finished windows first, so that changes after their end do not count against them.
  // Windows that never end would pile up, so many violated ones are retired early.
  const bool crowded = active_.size() > CheckContext::kMaxWitnesses;
  std::erase_if(active_, [&](GrantIndex index) {
    const bool early = crowded && quorum_lost_[index].happened();
    if (timeline_.grants[index].window.end > now && !early) return false;
    retire(index);
    return true;
  });

  // Apply the key changes up to this instant, and add the windows that begin at it.
  apply_changes(now);
  for (; next_begin() == now; ++next_grant_) {
    const GrantIndex index = lock_->acquired[next_grant_];
    const Grant& grant = timeline_.grants[index];
    if (!grant.window_known || grant.window.empty()) continue;
    checked_ = true;
    active_.push_back(index);
  }

  for (const GrantIndex index : active_) assess(index, now);
}

void QuorumTracker::apply_changes(Nanos now) {
  const auto& changes = lock_->changes;
  for (; next_change_ < changes.size() && changes[next_change_].at <= now; ++next_change_) {
    cells_[changes[next_change_].cell] = changes[next_change_].span;
    last_change_ = changes[next_change_].event;
  }
}

// Counts the nodes that hold the grant's key. Notes when the quorum is lost, and reports the gap
// when it is regained. retire() reports a gap that lasts until the end of the window.
void QuorumTracker::assess(GrantIndex index, Nanos now) {
  const LockIndex lock = timeline_.grants[index].lock;
  const auto& setup = context_.lock(lock);
  const std::uint32_t first = timeline_.first_cell(lock);
  std::uint32_t count = 0;
  for (std::uint32_t i = 0; i < setup.nodes.size(); ++i) {
    const KeySpanIndex held = cells_[first + i];
    if (held != 0 && timeline_.backs(timeline_.key_spans[held], index)) ++count;
  }

  if (count >= setup.quorum) {
    if (quorum_lost_[index].happened()) witness(index, now);
    quorum_lost_[index] = Moment();
  } else if (!quorum_lost_[index].happened()) {
    const EventIndex cause =
        last_change_ == kNoEvent ? timeline_.grants[index].returned.event : last_change_;
    quorum_lost_[index] = {now, cause};
  }
}

void QuorumTracker::retire(GrantIndex index) {
  if (quorum_lost_[index].happened()) witness(index, timeline_.grants[index].window.end);
}

// Returns another grant whose token is on one of this grant's nodes, or 0.
GrantIndex QuorumTracker::competitor(GrantIndex index) const {
  const LockIndex lock = timeline_.grants[index].lock;
  const std::uint32_t first = timeline_.first_cell(lock);
  for (std::uint32_t i = 0; i < context_.lock(lock).nodes.size(); ++i) {
    const KeySpanIndex held = cells_[first + i];
    if (held == 0 || timeline_.backs(timeline_.key_spans[held], index)) continue;
    if (const GrantIndex other = timeline_.key_spans[held].grant; other != 0) return other;
  }
  return 0;
}

// Reports that the grant had no quorum from when it lost it to `until`.
void QuorumTracker::witness(GrantIndex index, Nanos until) {
  const Grant& grant = timeline_.grants[index];
  const Moment since = quorum_lost_[index];
  Witness& witness = context_.add_violation(index, competitor(index));
  witness.first = grant.window;
  witness.overlap = {since.at, until};
  if (since.event < context_.history.events.size()) {
    witness.node = context_.event(since.event).node;
  }
  add_event(witness, since.event);
  add_event(witness, grant.window_end);
}

}  // namespace

void check_quorum_backed(CheckContext& context) {
  QuorumTracker tracker(context);
  bool checked = false;
  for (const LockTimeline& lock : context.timeline.of_lock) checked = tracker.check(lock);
  context.finish(checked ? "" : "no validity window with a known end");
}

}  // namespace holdfast::check
