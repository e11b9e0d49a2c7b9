#include "reports/check/index/backing.h"

#include <algorithm>
#include <cstdint>

namespace holdfast::check {
namespace {

// Counts the nodes that have each holder's key, during the period that is checked for that holder.
class QuorumTracker {
 public:
  QuorumTracker(CheckContext& context, Interval (*period)(const Grant&),
                const std::function<void(const Unbacked&)>& visit)
      : context_(context),
        timeline_(context.timeline),
        period_(period),
        visit_(visit),
        active_(context.workspace.active),
        cells_(context.workspace.cells),
        quorum_lost_(context.workspace.moments),
        lost_all_(context.workspace.flags) {
    cells_.reset(timeline_.cells());
    quorum_lost_.assign(timeline_.grants.size(), Moment());
    lost_all_.assign(timeline_.grants.size(), 0);
  }

  // Returns true if this lock or an earlier one had a period to check.
  bool check(const LockTimeline& lock);

 private:
  Nanos next_begin() const;
  void step(Nanos now);
  void apply_changes(Nanos now);
  void assess(GrantIndex index, Nanos now);
  void retire(GrantIndex index);
  void report(GrantIndex index, Moment until);
  GrantIndex competitor(GrantIndex index) const;

  CheckContext& context_;
  const Timeline& timeline_;
  Interval (*period_)(const Grant&);
  const std::function<void(const Unbacked&)>& visit_;
  const LockTimeline* lock_ = nullptr;
  std::vector<GrantIndex>& active_;  // The grants whose period is open.
  CellKeys& cells_;
  std::vector<Moment>& quorum_lost_;  // When each grant lost its quorum.
  std::vector<std::uint8_t>& lost_all_;
  std::size_t next_change_ = 0, next_grant_ = 0;
  EventIndex last_change_ = kNoEvent;
  bool checked_ = false;
};

// Steps through each instant at which a period begins or, while one is open, a key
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

// Advances to `now`, and checks every period that is open then.
void QuorumTracker::step(Nanos now) {
  // Retire finished periods first, so that changes after their end do not count against them.
  // Periods that never end would pile up, so if many are open, also retire those that have already
  // lost their quorum.
  const bool crowded = active_.size() > CheckContext::kMaxFindings;
  std::erase_if(active_, [&](GrantIndex index) {
    const bool early = crowded && quorum_lost_[index].happened();
    if (period_(timeline_.grants[index]).end > now && !early) return false;
    retire(index);
    return true;
  });

  // Apply the key changes up to this instant, and add the periods that begin at it.
  apply_changes(now);
  for (; next_begin() == now; ++next_grant_) {
    const GrantIndex index = lock_->acquired[next_grant_];
    if (period_(timeline_.grants[index]).empty()) continue;
    checked_ = true;
    active_.push_back(index);
  }

  for (const GrantIndex index : active_) assess(index, now);
}

void QuorumTracker::apply_changes(Nanos now) {
  const auto& changes = lock_->changes;
  for (; next_change_ < changes.size() && changes[next_change_].at <= now; ++next_change_) {
    cells_.apply(changes[next_change_]);
    last_change_ = changes[next_change_].event;
  }
}

// Counts the nodes that hold the grant's key. Notes when the quorum is lost, and reports the gap
// when it is regained. retire() reports a gap that lasts until the end of the period.
void QuorumTracker::assess(GrantIndex index, Nanos now) {
  const std::uint32_t votes = timeline_.votes(cells_, index);
  if (votes == 0) lost_all_[index] = 1;

  if (votes >= timeline_.grants[index].setup->quorum) {
    if (quorum_lost_[index].happened()) report(index, {now, last_change_});
    quorum_lost_[index] = Moment();
    lost_all_[index] = 0;
  } else if (!quorum_lost_[index].happened()) {
    const EventIndex cause =
        last_change_ == kNoEvent ? timeline_.grants[index].returned.event : last_change_;
    quorum_lost_[index] = {now, cause};
  }
}

void QuorumTracker::retire(GrantIndex index) {
  if (quorum_lost_[index].happened()) report(index, {period_(timeline_.grants[index]).end});
}

// Returns another grant whose token is on one of this grant's nodes, or 0.
GrantIndex QuorumTracker::competitor(GrantIndex index) const {
  const LockIndex lock = timeline_.grants[index].lock;
  const std::uint32_t first = timeline_.first_cell(lock);
  for (std::uint32_t i = 0; i < context_.lock(lock).nodes.size(); ++i) {
    for (const KeySpanIndex held : cells_.in(first + i)) {
      const KeySpan& span = timeline_.key_spans[held];
      if (span.grant != 0 && !timeline_.backs(span, index)) return span.grant;
    }
  }
  return 0;
}

void QuorumTracker::report(GrantIndex index, Moment until) {
  visit_({index, quorum_lost_[index], until, competitor(index), lost_all_[index] != 0});
}

}  // namespace

bool find_unbacked(CheckContext& context, Interval (*period)(const Grant&),
                   const std::function<void(const Unbacked&)>& visit) {
  QuorumTracker tracker(context, period, visit);
  bool checked = false;
  for (const LockTimeline& lock : context.timeline.of_lock) checked = tracker.check(lock);
  return checked;
}

}  // namespace holdfast::check
