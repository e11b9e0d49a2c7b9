#include "tests/lockcore/random/retry_progress.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <limits>
#include <map>
#include <ranges>

#include "reports/check/context.h"
#include "reports/check/index/timeline_builder.h"
#include "tests/lockcore/random/cleanup_rules.h"
#include "tests/lockcore/random/reachability.h"

namespace holdfast::check {
namespace {

// Returns the cell's key, or 0. The lock core never has more than one.
KeySpanIndex key_in(const CellKeys& keys, std::uint32_t cell) {
  for (const KeySpanIndex span : keys.in(cell)) return span;
  return 0;
}

constexpr Nanos kRounds = 3;
constexpr Nanos kSplitVoteFactor = 10;
constexpr Nanos kReconnect = 250'000'000;
// A second to reconnect, five for repl-diskless-sync-delay, and one until the stream starts.
constexpr Nanos kReplicaResync = 7'000'000'000;
constexpr Nanos kUptimeError = 2'000'000'000;  // Redis reports its uptime in whole seconds.
constexpr Nanos kNever = std::numeric_limits<Nanos>::max();
// inconclusive_reason() sorts these after all real times.
constexpr Nanos kTooFewReplicas = kNever - 1;
constexpr Nanos kUnknown = kNever - 2;

// A pending acquire call.
struct Waiter {
  GrantIndex grant = 0;
  Nanos since = -1;          // When the lock became available to the waiter, or -1.
  Nanos last_attempt = -1;   // When the latest attempt was sent.
  std::uint64_t served = 0;  // Bit set of addresses that executed its commands after `since`.
  bool no_ttl = false;       // A key without a proper TTL blocked it after `since`.
  bool restarted = false;    // It needed a node in its restart delay after `since`.
  bool split = false;        // Another waiter's attempt took one of several nodes after `since`.
  bool reported = false;     // A violation was already reported for this wait.
};

using EventsByLock = std::vector<std::vector<EventIndex>>;

// Checks one lock, by replaying its events and keeping a timer for each waiter. A "slot" is the
// position of an address in LockSetup::nodes.
class Progress {
 public:
  Progress(CheckContext& context, LockIndex lock)
      : context_(context),
        timeline_(context.timeline),
        setup_(context.lock(lock)),
        lock_(lock),
        first_cell_(context.timeline.first_cell(lock)),
        cells_(context.workspace.cells) {
    round_ = setup_.poll + 2 * setup_.request_timeout;
    const Nanos rounds = std::max(kRounds * round_, kReconnect + round_);
    bound_ = setup_.poll + rounds + context.history.setup.slack;
    if (setup_.replicas > 0) bound_ += kReplicaResync;
    if (setup_.restart_delay > 0) {
      restart_delay_ = setup_.restart_delay + setup_.restart_delay / 50 + kUptimeError;
    }
  }

  // Returns false if no client requested the lock. Fills `events` if it is empty and needed.
  bool check(EventsByLock& events);
  // Returns why the check was inconclusive, or "" if it was conclusive.
  const std::string& reason() const { return reason_; }

 private:
  void find_long_gaps();
  std::vector<EventIndex> relevant_events(EventsByLock& events);
  bool is_free() const { return held_until_ <= applied_; }
  auto waiters_of(ActorId actor) {
    const auto [first, last] = waiters_.equal_range(actor);
    return std::ranges::subrange(first, last);
  }
  void stop_timers();
  void excuse_lookups(const Event& change);
  Nanos due(const Waiter& waiter) const;
  void replay(const std::vector<EventIndex>& events);
  void report_overdue(Nanos now);
  bool was_served(const Waiter& waiter) const;
  bool has_rival_vote(const Waiter& waiter, std::uint32_t slot) const;
  void apply(EventIndex index);
  void apply_actor(const Event& event);
  void assess(Nanos now);
  void assess_one(Waiter& waiter, Nanos now);
  void on_acquired(GrantIndex grant, Nanos now);
  bool is_group_available(const Waiter& waiter, Nanos now) const;
  bool is_available(const Waiter& waiter, LockIndex lock, std::uint32_t slot, Nanos now,
                    bool& no_ttl) const;
  bool is_leftover(const KeySpan& span, Nanos now) const;
  bool reaches_group(ActorId actor) const;
  void on_wait_abandoned(Waiter waiter, Nanos now);
  std::string inconclusive_reason(const Waiter& waiter, Nanos since, Nanos now) const;
  void finding(const Waiter& waiter, Nanos due);

  CheckContext& context_;
  const Timeline& timeline_;
  const history::LockSetup& setup_;
  LockIndex lock_;
  std::uint32_t first_cell_;
  Reachability reach_;
  CellKeys& cells_;
  std::vector<LockIndex> group_;  // This lock and those that are acquired together with it.
  std::multimap<ActorId, Waiter> waiters_;
  std::vector<Interval> gaps_;  // The only periods in which a timer can expire, latest first.
  Nanos round_ = 0, bound_ = 0, lease_ = 0, restart_delay_ = 0;
  Nanos free_since_ = 0;
  Nanos next_due_ = kNever;    // No waiter becomes overdue before this time.
  EventIndex applied_ = 0;     // The event that was applied last.
  EventIndex held_until_ = 0;  // The event that ends the last validity window in the group.
  bool timing_ = false;        // A timer may be running.
  bool changed_ = false;       // The events of the current instant may affect a timer.
  std::string reason_;
};

bool Progress::check(EventsByLock& events) {
  const LockTimeline& lock = timeline_.of_lock[lock_];
  if (lock.grants.empty() || !context_.grant(lock.grants[0]).window_known) return false;
  if (lock.acquired.empty()) {
    reason_ = "no client acquired the lock, and no wait reached the time bound";
  }
  find_long_gaps();
  if (!gaps_.empty()) replay(relevant_events(events));
  return true;
}

// Finds the periods without an owner that a wait overlaps, where both are longer than the bound.
// Most histories have none and can skip the replay.
void Progress::find_long_gaps() {
  // Index the waits that were longer than the bound.
  OverlapIndex& waits = context_.workspace.intervals;
  waits.clear();
  for (const GrantIndex index : timeline_.of_lock[lock_].grants) {
    const Grant& grant = context_.grant(index);
    lease_ = std::max(lease_, grant.lease);
    const Moment& end = grant.returned.happened() ? grant.returned : grant.crashed;
    const Interval wait{grant.called.at, end.happened() ? end.at : timeline_.end};
    if (wait.end - wait.begin > bound_) waits.add(0, wait);
  }
  waits.build();

  // A gap lasts from the end of all earlier validity windows to the next acquire.
  Nanos free = 0;
  const auto add_gap = [&](Nanos end) {
    if (end - free > bound_ && waits.latest_end(0, end - bound_) > free + bound_) {
      gaps_.push_back({free, end});
    }
  };
  for (const GrantIndex index : timeline_.of_lock[lock_].acquired) {
    const Grant& holder = context_.grant(index);
    add_gap(holder.returned.at);
    free = std::max({free, holder.returned.at, holder.window.end});
  }
  add_gap(timeline_.end);
  std::ranges::reverse(gaps_);
}

// Determines the lock's group. Returns the events of its locks, merged with all disruptions.
std::vector<EventIndex> Progress::relevant_events(EventsByLock& events) {
  // The events are sorted by lock once, for the checks of all locks.
  if (events.empty()) {
    events.resize(timeline_.of_lock.size());
    for (EventIndex i = 0; i < context_.history.events.size(); ++i) {
      const LockIndex lock = timeline_.lock_of(context_.event(i).resource);
      if (lock != kNoLock) events[lock].push_back(i);
    }
  }

  std::vector<EventIndex> merged;
  std::ranges::set_union(timeline_.disruptions, timeline_.faults, std::back_inserter(merged));
  for (LockIndex lock = 0; lock < static_cast<LockIndex>(events.size()); ++lock) {
    if (lock != lock_ && (setup_.group == 0 || context_.lock(lock).group != setup_.group)) continue;
    group_.push_back(lock);
    std::vector<EventIndex> both;
    std::ranges::set_union(merged, events[lock], std::back_inserter(both));
    merged.swap(both);
  }
  return merged;
}

// Applies the events one instant at a time. Reports the timers that expired before each instant,
// and updates the timers after it.
void Progress::replay(const std::vector<EventIndex>& events) {
  reach_.reset(context_.history);
  cells_.reset(timeline_.cells());

  for (auto next = events.begin(); next != events.end();) {
    const Nanos now = context_.event(*next).at;
    report_overdue(now);
    for (; next != events.end() && context_.event(*next).at == now; ++next) apply(*next);

    // Timers matter only within a long gap.
    while (!gaps_.empty() && gaps_.back().end < now) gaps_.pop_back();
    if (changed_ && !gaps_.empty() && gaps_.back().begin <= now && is_free()) assess(now);
    changed_ = false;
  }

  // The end of the run ends all remaining waits.
  report_overdue(timeline_.end);
  for (const auto& [actor, waiter] : waiters_) on_wait_abandoned(waiter, timeline_.end);
}

// Returns the true time at which the waiter's timer expires.
Nanos Progress::due(const Waiter& waiter) const {
  const Nanos since = waiter.since + (waiter.no_ttl ? lease_ : 0);
  const Nanos bound = waiter.split ? kSplitVoteFactor * bound_ : bound_;
  return timeline_.client_deadline(context_.grant(waiter.grant).actor, since,
                                   bound + (waiter.restarted ? restart_delay_ : 0));
}

// Returns false if the waiter has made attempts, but they did not execute on a quorum.
bool Progress::was_served(const Waiter& waiter) const {
  const auto served = static_cast<std::uint32_t>(std::popcount(waiter.served));
  return waiter.last_attempt < waiter.since || served >= std::min(setup_.quorum, 64U);
}

// Returns true if another client's pending acquire has its key on this node of a quorum lock.
bool Progress::has_rival_vote(const Waiter& waiter, std::uint32_t slot) const {
  const GrantIndex rival = timeline_.key_spans[key_in(cells_, first_cell_ + slot)].grant;
  const Grant& grant = context_.grant(rival);
  return setup_.quorum > 1 && rival != 0 && rival != waiter.grant &&
         applied_ < std::min(grant.returned.event, grant.crashed.event);
}

// Reports each waiter whose timer expired before `now`.
void Progress::report_overdue(Nanos now) {
  if (now <= next_due_) return;

  Nanos next_due = kNever;
  for (auto& [actor, waiter] : waiters_) {
    if (waiter.since < 0 || waiter.reported) continue;
    // The key of an attempt may have become a leftover.
    if (now > due(waiter)) assess_one(waiter, due(waiter));
    if (waiter.since < 0) continue;

    if (now <= due(waiter)) {
      next_due = std::min(next_due, due(waiter));
      continue;
    }

    if (!was_served(waiter)) continue;
    waiter.reported = true;
    finding(waiter, due(waiter));
  }
  next_due_ = next_due;
}

// Applies one event to the visible keys, the reachability and the waiters.
void Progress::apply(EventIndex index) {
  const Event& event = context_.event(index);

  // Update the keys that clients see.
  const auto changes = std::ranges::equal_range(timeline_.changes, index, {}, &CellChange::event);
  if (timing_ && !changes.empty()) assess(event.at);  // The old key may have become a leftover.
  for (const CellChange& change : changes) cells_.apply(change);

  // Note whether the last validity window ended, or the network changed.
  const bool freed = !is_free() && held_until_ <= index;
  if (freed) free_since_ = event.at;
  applied_ = index;
  const bool reach_changed = reach_.apply(event);
  changed_ = changed_ || freed || reach_changed || !changes.empty();
  if (event.is(Kind::master_changed, Kind::slot_moved)) stop_timers();
  if (!event.is(Kind::command_executed)) {
    if (reach_changed && timing_) excuse_lookups(event);
    return apply_actor(event);
  }

  // A command executed. The client's first one on a new master restarts its timers. Otherwise, the
  // node has served the waiter.
  for (auto& [actor, waiter] : waiters_of(event.actor)) {
    if (reach_changed) waiter.since = -1;
    if (waiter.since < 0 || timeline_.lock_of(event.resource) != lock_) continue;
    const std::uint64_t before = waiter.served;
    for (std::uint32_t slot = 0; slot < setup_.nodes.size() && slot < 64; ++slot) {
      if (reach_.node_at(setup_, slot) == event.node) waiter.served |= 1ULL << slot;
    }
    if (waiter.served != before) next_due_ = std::min(next_due_, due(waiter));
  }
}

// Adds a waiter for each acquire call on this lock, tracks its attempts, and removes it when the
// call returns or the client crashes.
void Progress::apply_actor(const Event& event) {
  if (event.is(Kind::process_crashed) && waiters_.erase(event.actor) > 0) changed_ = true;
  if (!event.is(Kind::acquire_called, Kind::attempt_sent, Kind::acquire_returned)) return;
  const GrantIndex grant = timeline_.find(event.actor, event.grant);
  if (grant == 0) return;

  // An acquire of any lock in the group stops all timers.
  changed_ = changed_ || !event.is(Kind::attempt_sent);
  const bool acquired = event.is(Kind::acquire_returned) && event.acquired();
  if (acquired) on_acquired(grant, event.at);
  if (context_.grant(grant).lock != lock_) return;
  if (acquired) reason_.clear();  // A successful acquire supersedes earlier inconclusive waits.

  if (event.is(Kind::acquire_called)) waiters_.emplace(event.actor, Waiter{.grant = grant});
  const auto own = waiters_of(event.actor);
  const auto found =
      std::ranges::find(own, grant, [](const auto& entry) { return entry.second.grant; });
  if (found == own.end()) return;
  if (event.is(Kind::attempt_sent)) found->second.last_attempt = event.at;
  if (!event.is(Kind::acquire_returned)) return;
  if (!acquired) on_wait_abandoned(found->second, event.at);
  waiters_.erase(found);
}

void Progress::stop_timers() {
  if (!timing_) return;
  timing_ = false;
  for (auto& [actor, waiter] : waiters_) {
    waiter = {.grant = waiter.grant, .last_attempt = waiter.last_attempt};
  }
}

// Restarts the timers of waiters that may need the changed node, such as a Sentinel or a cluster's
// seed node, to find the master.
void Progress::excuse_lookups(const Event& change) {
  for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
    if (change.node == 0 || change.node == reach_.node_at(setup_, slot)) return;
  }
  for (auto& [actor, waiter] : waiters_) {
    if ((change.actor == 0 || change.actor == actor) && !was_served(waiter)) waiter.since = -1;
  }
}

void Progress::on_acquired(GrantIndex grant, Nanos now) {
  stop_timers();
  free_since_ = now;
  const Grant& holder = context_.grant(grant);
  if (!holder.window.empty()) held_until_ = std::max(held_until_, holder.window_end);
}

// Returns true if the client can reach a quorum for every lock of the group.
bool Progress::reaches_group(ActorId actor) const {
  return std::ranges::all_of(group_, [&](LockIndex lock) {
    const history::LockSetup& setup = context_.lock(lock);
    std::uint32_t reached = 0;
    for (std::uint32_t slot = 0; slot < setup.nodes.size(); ++slot) {
      if (reach_.reaches(actor, reach_.node_at(setup, slot))) ++reached;
    }
    return reached >= setup.quorum;
  });
}

// Returns true if the key is a leftover that waiters legitimately have to wait for.
bool Progress::is_leftover(const KeySpan& span, Nanos now) const {
  // A recent attempt of a connected waiter is not a leftover, because its owner will soon remove
  // it.
  const Grant& owner = context_.grant(span.grant);
  const bool waiting =
      owner.lock == lock_ && applied_ < std::min(owner.returned.event, owner.crashed.event);
  const bool connected = reach_.runs(owner.actor) && reach_.reaches(owner.actor, span.node);
  if (waiting && connected && now - span.from < round_) return false;

  // The watchdog renews a granted lease even if the caller is paused before acquire returns.
  if (applied_ < owner.returned.event && !reach_.runs(owner.actor)) return true;
  // It also renews the first keys of a set while the server of the next key is unreachable.
  if (applied_ < owner.returned.event && group_.size() > 1 && !reaches_group(owner.actor)) {
    return true;
  }

  // Any other key is a leftover, unless a client renewed it more than one lease duration after the
  // lock became free.
  const bool prolonged = context_.event(span.opened).kind == Kind::key_ttl_changed &&
                         context_.event(span.opened).actor != 0;
  if (!prolonged || span.from <= free_since_ + lease_) return true;
  // The first TTL of a key is part of the acquire, as in HSET followed by PEXPIRE.
  const auto writes =
      std::ranges::equal_range(timeline_.key_writes, span.opened, {}, &KeyWrite::event);
  return !writes.empty() && timeline_.key_spans[writes.front().previous].deadline == kNoTtl;
}

// Returns true if the waiter should be able to get the vote of the lock's address number `slot`. A
// leftover key without a proper TTL does not prevent that, but sets `no_ttl`.
bool Progress::is_available(const Waiter& waiter, LockIndex lock, std::uint32_t slot, Nanos now,
                            bool& no_ttl) const {
  const NodeId node = reach_.node_at(context_.lock(lock), slot);
  if (!reach_.reaches(context_.grant(waiter.grant).actor, node) || !reach_.is_master(node)) {
    return false;
  }
  if (setup_.replicas > 0 && reach_.replicas(node) < setup_.replicas) return false;

  const KeySpanIndex held = key_in(cells_, timeline_.first_cell(lock) + slot);
  if (held == 0) return true;
  const KeySpan& span = timeline_.key_spans[held];
  if (!is_leftover(span, now)) return true;
  no_ttl = span.deadline == kNoTtl || span.exceeds_lease;
  return no_ttl;
}

// Returns true if all other locks of the group are available to the waiter.
bool Progress::is_group_available(const Waiter& waiter, Nanos now) const {
  for (const LockIndex lock : group_) {
    if (lock == lock_) continue;
    const history::LockSetup& other = context_.lock(lock);
    std::uint32_t open = 0;
    for (std::uint32_t slot = 0; slot < other.nodes.size(); ++slot) {
      bool without_ttl = false;
      if (is_available(waiter, lock, slot, now, without_ttl) && !without_ttl) ++open;
    }
    if (open < other.quorum) return false;
  }
  return true;
}

void Progress::assess(Nanos now) {
  timing_ = true;
  for (auto& [actor, waiter] : waiters_) assess_one(waiter, now);
}

// Starts the waiter's timer if a quorum is available to it, and stops it if not. Also notes the
// circumstances that extend its time bound.
void Progress::assess_one(Waiter& waiter, Nanos now) {
  // Count the available addresses, and those among them that need more time.
  std::uint32_t open = 0, no_ttl = 0, restarted = 0;
  bool split = false;
  if (is_free() && reach_.runs(context_.grant(waiter.grant).actor)) {
    for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
      bool without_ttl = false;
      if (!is_available(waiter, lock_, slot, now, without_ttl)) continue;
      ++open;
      if (reach_.restarted_within(reach_.node_at(setup_, slot), restart_delay_, now)) ++restarted;
      if (without_ttl) ++no_ttl;
      split = split || has_rival_vote(waiter, slot);
    }
  }

  if (open < setup_.quorum || !is_group_available(waiter, now)) {
    waiter = {.grant = waiter.grant, .last_attempt = waiter.last_attempt};
    return;
  }
  if (waiter.since < 0) {
    waiter = {.grant = waiter.grant, .since = now, .last_attempt = waiter.last_attempt};
    next_due_ = std::min(next_due_, due(waiter));
  }

  // More time is granted only if there is no quorum without those addresses.
  waiter.split = waiter.split || split;
  waiter.no_ttl = waiter.no_ttl || open - no_ttl < setup_.quorum;
  waiter.restarted = waiter.restarted || open - restarted < setup_.quorum;
}

// Handles a wait that ended without the lock. A long one makes the check inconclusive.
void Progress::on_wait_abandoned(Waiter waiter, Nanos now) {
  if (waiter.reported || !is_free()) return;

  // Split votes extend the bound only for a waiter that goes on. This one gets the plain bound.
  if (waiter.split) {
    assess_one(waiter, now);  // The key of an attempt may have become a leftover.
    waiter.split = false;
    if (waiter.since >= 0 && now > due(waiter) && was_served(waiter)) return finding(waiter, now);
  }

  const Nanos since = std::max(context_.grant(waiter.grant).called.at, free_since_);
  if (now - since > lease_ + bound_) reason_ = inconclusive_reason(waiter, since, now);
}

// Explains why the waiter's timer had not expired when its wait ended.
std::string Progress::inconclusive_reason(const Waiter& waiter, Nanos since, Nanos now) const {
  const ActorId actor = context_.grant(waiter.grant).actor;

  // For each address, find when it would become available, or why that is not known.
  std::vector<Nanos> open;
  for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
    const NodeId node = reach_.node_at(setup_, slot);
    const KeySpanIndex held = key_in(cells_, first_cell_ + slot);
    const bool reached = reach_.runs(actor) && reach_.reaches(actor, node);
    bool no_ttl = false;
    Nanos when = kNever;  // The node is unreachable.
    if (reached && is_available(waiter, lock_, slot, now, no_ttl)) {
      when = now;
    } else if (reached && reach_.is_master(node) && reach_.replicas(node) < setup_.replicas) {
      when = kTooFewReplicas;
    } else if (reached && reach_.is_master(node) && held != 0) {
      const Nanos deadline = timeline_.key_spans[held].deadline;
      when = deadline >= 0 ? deadline : kUnknown;
    }
    open.push_back(when);
  }

  // The address that would complete the quorum determines the reason.
  std::sort(open.begin(), open.end());
  const Nanos quorum = open.at(setup_.quorum - 1U);
  if (quorum == kNever) return "a waiter could not reach a quorum";
  if (quorum == kTooFewReplicas) return "the master had too few replicas to grant the lock";
  if (quorum == kUnknown) return "a key with an unknown expiry time outlasted the run";
  if (quorum <= now && waiter.since >= 0 && now <= due(waiter)) {
    return "the wait ended before the time bound elapsed on the waiter's clock";
  }
  if (quorum <= now) return "a waiter's attempts did not execute on a quorum";
  return "the time bound of " + format_seconds(quorum + bound_ - since) +
         " extends past the end of the run";
}

// Reports a waiter whose timer expired at `due`. The evidence is its call, and the lock's current
// keys.
void Progress::finding(const Waiter& waiter, Nanos due) {
  Finding& finding = context_.add_violation();
  const Grant& grant = context_.grant(waiter.grant);
  finding.resource = setup_.resource;
  finding.first_actor = grant.actor;
  finding.first_grant = grant.id;
  finding.first = {grant.called.at, grant.returned.happened() ? grant.returned.at : timeline_.end};
  finding.overlap = {waiter.since, due};

  add_event(finding, grant.called.event);
  for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
    const KeySpanIndex held = key_in(cells_, first_cell_ + slot);
    if (held != 0) add_event(finding, timeline_.key_spans[held].opened);
  }
}

// Checks each lock separately. The first inconclusive lock gives the reason for the whole check.
std::string check_retry_progress(CheckContext& context) {
  bool asked = false;
  std::string reason;
  EventsByLock events;
  const auto locks = static_cast<LockIndex>(context.history.setup.locks.size());
  for (LockIndex lock = 0; lock < locks; ++lock) {
    if (context.history.setup.replicas_lag && context.lock(lock).replicas > 0) {
      return "replication lag can make WAIT time out";
    }
    Progress progress(context, lock);
    asked = progress.check(events) || asked;
    if (reason.empty()) reason = progress.reason();
  }

  return asked ? reason : "no client requested a lock with a known validity window";
}

}  // namespace

CheckResult with_lock_core_rules(const history::History& history, CheckResult result) {
  const history::Setup& setup = history.setup;
  if (!setup.all_claim(&history::LockClaims::tracks_leases) || !setup.evidence.server_keys) {
    return result;
  }

  TimelineBuilder builder;
  Workspace workspace;
  std::vector<Finding> spare;
  CheckContext context(history, builder.build(history), result, workspace, spare);
  CheckInfo progress = info(Check::progress);
  progress.find = [](CheckContext& one) { one.finish(check_retry_progress(one)); };

  // A design limit of the contract says nothing about this stricter rule.
  std::erase_if(result[progress.id].findings, std::mem_fn(&Finding::is_limit));
  if (result[progress.id].findings.empty()) context.run(progress);

  // These rules can only add violations.
  for (const auto& [id, rule] : {std::pair(Check::key_left_behind, &check_prompt_cleanup),
                                 std::pair(Check::zombie_renewal, &check_late_renewals)}) {
    const Status before = result[id];
    CheckInfo stricter = info(id);
    stricter.find = rule;
    result[id].findings.clear();
    context.run(stricter);
    if (result[id].state != State::violated) result[id] = before;
  }

  if (std::ranges::count(result.statuses, State::violated, &Status::state) > 0)
    result.verdict = RunVerdict::violated;
  return result;
}

}  // namespace holdfast::check
