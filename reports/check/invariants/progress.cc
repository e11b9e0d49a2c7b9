// progress: while a lock is free and a waiter can reach a quorum, some waiter acquires the lock
// within a time bound. Starvation of an individual waiter is not a violation.
//
// The bound is one retry interval plus three rounds. A round is one retry interval plus two request
// timeouts. With short rounds, the bound still allows for one reconnect and one round. A lock that
// uses WAIT gets two more seconds, so that replicas can reconnect and resynchronize.
//
// Each pending acquire call has a timer that follows the client's own clock. The timer runs while
// no client is within its validity window and a quorum of addresses is available to the waiter. An
// address is available if:
// - its node is a running master, with enough replicas for WAIT;
// - the waiter is running and can reach the node; and
// - no leftover key blocks it. A recent attempt of another connected waiter is not a leftover. A
//   key without a TTL excuses only one lease duration. A key that is renewed more than one lease
//   duration after the lock became free excuses nothing.
//
// The timer restarts when any client acquires the lock, when a failover is announced, and when the
// waiter's first command reaches the new master. A waiter is not reported if its attempts did not
// execute on a quorum. For example, a partitioned Sentinel can name the old master indefinitely.
// Locks in one LockSetup::group count as available only while all of them are.
//
// Not checked if no client acquired the lock, or if a waiter gave up on an unowned lock after more
// than a lease duration plus the bound, but before its timer expired.
#include <algorithm>
#include <bit>
#include <limits>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

constexpr Nanos kRounds = 3;
constexpr Nanos kReconnect = 250'000'000;
constexpr Nanos kReplicaResync = 2'000'000'000;

class Progress {
 public:
  Progress(CheckContext& context, LockIndex lock)
      : context_(context),
        timeline_(context.timeline),
        setup_(context.lock(lock)),
        lock_(lock),
        first_cell_(context.timeline.first_cell(lock)),
        reach_(context.workspace.reachability),
        cells_(context.workspace.cells),
        live_(context.workspace.active),
        waiters_(context.workspace.waiters) {
    round_ = setup_.poll + 2 * setup_.request_timeout;
    const Nanos rounds = std::max(kRounds * round_, kReconnect + round_);
    bound_ = setup_.poll + rounds + context.history.setup.slack;
    if (setup_.replicas > 0) bound_ += kReplicaResync;
  }

  // Returns false if no client requested the lock.
  bool check();
  // Returns why the check was inconclusive, or "" if it was conclusive.
  const std::string& reason() const { return reason_; }

 private:
  bool has_long_wait() const;
  Nanos due(const Waiter& waiter) const;
  void replay();
  void report_overdue(Nanos now);
  void apply(EventIndex index);
  void apply_actor(const Event& event, EventIndex index);
  void assess(Nanos now);
  void assess_one(Waiter& waiter, Nanos now);
  bool is_in_group(LockIndex lock) const;
  void on_acquired(GrantIndex grant, Nanos now);
  bool is_group_available(const Waiter& waiter, Nanos now) const;
  bool is_available(const Waiter& waiter, LockIndex lock, std::uint32_t slot, Nanos now,
                    bool& no_ttl) const;
  bool is_leftover(const KeySpan& span, Nanos now) const;
  void on_wait_abandoned(const Waiter& waiter, Nanos now);
  std::string inconclusive_reason(const Waiter& waiter, Nanos since, Nanos now) const;
  void witness(const Waiter& waiter, Nanos due);

  CheckContext& context_;
  const Timeline& timeline_;
  const history::LockSetup& setup_;
  LockIndex lock_;
  std::uint32_t first_cell_;
  Reachability& reach_;
  std::vector<KeySpanIndex>& cells_;
  std::vector<GrantIndex>& live_;  // Grants in this lock's group with an open validity window.
  std::vector<Waiter>& waiters_;
  Nanos round_ = 0, bound_ = 0;
  Nanos free_since_ = 0;
  std::size_t next_change_ = 0;
  bool changed_ = false;
  std::string reason_;
};

constexpr Nanos kNever = std::numeric_limits<Nanos>::max();
constexpr Nanos kTooFewReplicas = kNever - 1;
constexpr Nanos kUnknown = kNever - 2;

bool Progress::check() {
  bool asked = false;
  bool got = false;
  for (std::size_t i = 1; i < timeline_.grants.size(); ++i) {
    const Grant& grant = timeline_.grants[i];
    if (grant.lock != lock_ || !grant.window_known) continue;
    asked = true;
    got = got || grant.acquired;
  }
  if (asked && !got) reason_ = "no client acquired the lock, and no wait reached the time bound";
  if (asked && has_long_wait()) replay();
  return asked;
}

// Returns true if a client waited longer than the bound while the lock had no owner. Most histories
// have no such wait and can skip the replay.
bool Progress::has_long_wait() const {
  for (std::size_t i = 1; i < timeline_.grants.size(); ++i) {
    const Grant& waiter = timeline_.grants[i];
    if (waiter.lock != lock_ || !waiter.called.happened()) continue;
    const Nanos until = waiter.returned.happened() ? waiter.returned.at : timeline_.end;
    Nanos free = waiter.called.at;
    if (until - free <= bound_) continue;
    for (const GrantIndex index : timeline_.acquired) {  // Ordered by the start of the window.
      const Grant& holder = context_.grant(index);
      if (holder.lock != lock_ || holder.returned.at >= until) continue;
      if (holder.returned.at - free > bound_) return true;
      free = std::max({free, holder.returned.at, holder.window.end});
    }
    if (until - free > bound_) return true;
  }
  return false;
}

void Progress::replay() {
  reach_.reset(context_.history);
  cells_.assign(timeline_.cells(), 0);
  live_.clear();
  waiters_.clear();
  const auto& events = context_.history.events;
  for (EventIndex i = 0; i < events.size();) {
    const Nanos now = events[i].at;
    report_overdue(now);
    for (; i < events.size() && events[i].at == now; ++i) apply(i);
    if (changed_) assess(now);
    changed_ = false;
  }
  for (const Waiter& waiter : waiters_) on_wait_abandoned(waiter, timeline_.end);
}

// Returns the true time at which the waiter's timer expires.
Nanos Progress::due(const Waiter& waiter) const {
  const Nanos since = waiter.since + (waiter.no_ttl ? setup_.ttl : 0);
  return timeline_.client_deadline(context_.grant(waiter.grant).actor, since, bound_);
}

// Reports each waiter whose timer expired before `now`.
void Progress::report_overdue(Nanos now) {
  for (Waiter& waiter : waiters_) {
    if (waiter.since < 0 || waiter.reported) continue;
    const Nanos first_due = due(waiter);
    if (now <= first_due) continue;
    assess_one(waiter, first_due);  // The key of an attempt may have become a leftover.
    if (waiter.since < 0 || now <= due(waiter)) continue;
    const auto served = static_cast<std::uint32_t>(std::popcount(waiter.served));
    if (waiter.last_attempt >= waiter.since && served < std::min(setup_.quorum, 64U)) continue;
    waiter.reported = true;
    witness(waiter, due(waiter));
  }
}

void Progress::apply(EventIndex index) {
  const Event& event = context_.event(index);
  for (; next_change_ < timeline_.changes.size() && timeline_.changes[next_change_].event <= index;
       ++next_change_) {
    cells_[timeline_.changes[next_change_].cell] = timeline_.changes[next_change_].span;
    changed_ = true;
  }
  if (reach_.apply(event)) {
    changed_ = true;
    const bool found = event.kind == Kind::command_executed;
    for (Waiter& waiter : waiters_) {
      const bool same_client = found && context_.grant(waiter.grant).actor == event.actor;
      if (same_client || event.kind == Kind::master_changed) waiter.since = -1;
    }
  }
  if (event.kind == Kind::command_executed && timeline_.lock_of(event.resource) == lock_) {
    for (Waiter& waiter : waiters_) {
      if (context_.grant(waiter.grant).actor != event.actor) continue;
      for (std::uint32_t slot = 0; slot < setup_.nodes.size() && slot < 64; ++slot) {
        if (reach_.node_at(setup_.nodes[slot]) == event.node) waiter.served |= 1ULL << slot;
      }
    }
  }
  if (event.actor != 0) apply_actor(event, index);
  const auto ended = std::erase_if(
      live_, [&](GrantIndex grant) { return context_.grant(grant).window_end <= index; });
  if (ended == 0) return;
  changed_ = true;
  if (live_.empty()) free_since_ = event.at;
}

void Progress::apply_actor(const Event& event, EventIndex index) {
  if (event.kind == Kind::process_crashed) {
    changed_ = true;
    std::erase_if(waiters_, [&](const Waiter& waiter) {
      return context_.grant(waiter.grant).crashed.event == index;
    });
    return;
  }
  if (event.kind != Kind::acquire_called && event.kind != Kind::attempt_sent &&
      event.kind != Kind::acquire_returned) {
    return;
  }
  const GrantIndex grant = timeline_.find(event.actor, event.grant);
  if (grant == 0 || !is_in_group(context_.grant(grant).lock)) return;
  changed_ = true;
  if (context_.grant(grant).lock != lock_) {
    if (event.kind == Kind::acquire_returned && event.acquired()) on_acquired(grant, event.at);
    return;
  }
  if (event.kind == Kind::acquire_called) {
    waiters_.push_back({.grant = grant});
  } else if (event.kind == Kind::attempt_sent) {
    for (Waiter& waiter : waiters_) {
      if (waiter.grant == grant) waiter.last_attempt = event.at;
    }
  } else {
    for (const Waiter& waiter : waiters_) {
      if (waiter.grant == grant && !event.acquired()) on_wait_abandoned(waiter, event.at);
    }
    std::erase_if(waiters_, [&](const Waiter& waiter) { return waiter.grant == grant; });
    if (!event.acquired()) return;
    reason_.clear();  // A successful acquire supersedes earlier inconclusive waits.
    on_acquired(grant, event.at);
  }
}

void Progress::on_acquired(GrantIndex grant, Nanos now) {
  for (Waiter& waiter : waiters_) waiter.since = -1;
  free_since_ = now;
  if (!context_.grant(grant).window.empty()) live_.push_back(grant);
}

// Returns true if `lock` is the lock being checked or is acquired together with it.
bool Progress::is_in_group(LockIndex lock) const {
  return lock == lock_ || (setup_.group != 0 && context_.lock(lock).group == setup_.group);
}

// Returns true if the key is a leftover that waiters legitimately have to wait for.
bool Progress::is_leftover(const KeySpan& span, Nanos now) const {
  for (const Waiter& other : waiters_) {
    if (other.grant != span.grant || now - span.from >= round_) continue;
    const ActorId actor = context_.grant(other.grant).actor;
    if (reach_.runs(actor) && reach_.reaches(actor, span.node)) return false;
  }
  const bool prolonged = context_.event(span.opened).kind == Kind::key_ttl_changed &&
                         context_.event(span.opened).actor != 0;
  return !prolonged || span.from <= free_since_ + setup_.ttl;
}

bool Progress::is_available(const Waiter& waiter, LockIndex lock, std::uint32_t slot, Nanos now,
                            bool& no_ttl) const {
  const NodeId node = reach_.node_at(context_.lock(lock).nodes[slot]);
  if (!reach_.reaches(context_.grant(waiter.grant).actor, node) || !reach_.is_master(node)) {
    return false;
  }
  if (setup_.replicas > 0 && reach_.replicas(node) < setup_.replicas) return false;
  const KeySpanIndex held = cells_[timeline_.first_cell(lock) + slot];
  if (held == 0) return true;
  const KeySpan& span = timeline_.key_spans[held];
  if (!is_leftover(span, now)) return true;
  no_ttl = span.deadline == kNoTtl;
  return no_ttl;
}

// Returns true if all other locks of the group are available to the waiter.
bool Progress::is_group_available(const Waiter& waiter, Nanos now) const {
  const auto locks = static_cast<LockIndex>(context_.history.setup.locks.size());
  for (LockIndex lock = 0; lock < locks; ++lock) {
    if (lock == lock_ || !is_in_group(lock)) continue;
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
  for (Waiter& waiter : waiters_) assess_one(waiter, now);
}

void Progress::assess_one(Waiter& waiter, Nanos now) {
  std::uint32_t open = 0, no_ttl = 0;
  if (live_.empty() && reach_.runs(context_.grant(waiter.grant).actor)) {
    for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
      bool without_ttl = false;
      if (is_available(waiter, lock_, slot, now, without_ttl)) ++open;
      if (without_ttl) ++no_ttl;
    }
  }
  if (open < setup_.quorum || !is_group_available(waiter, now)) {
    waiter = {.grant = waiter.grant, .last_attempt = waiter.last_attempt};
    return;
  }
  if (waiter.since < 0) {
    waiter = {.grant = waiter.grant, .since = now, .last_attempt = waiter.last_attempt};
  }
  waiter.no_ttl = waiter.no_ttl || open - no_ttl < setup_.quorum;
}

// Handles a wait that ended without the lock. A long one makes the check inconclusive.
void Progress::on_wait_abandoned(const Waiter& waiter, Nanos now) {
  if (waiter.reported || !live_.empty()) return;
  const Nanos since = std::max(context_.grant(waiter.grant).called.at, free_since_);
  if (now - since > setup_.ttl + bound_) reason_ = inconclusive_reason(waiter, since, now);
}

// Explains why the waiter's timer had not expired when its wait ended.
std::string Progress::inconclusive_reason(const Waiter& waiter, Nanos since, Nanos now) const {
  const ActorId actor = context_.grant(waiter.grant).actor;
  std::vector<Nanos> open;
  for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
    const NodeId node = reach_.node_at(setup_.nodes[slot]);
    const KeySpanIndex held = cells_[first_cell_ + slot];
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
  std::sort(open.begin(), open.end());
  const Nanos quorum = open[std::min<std::size_t>(setup_.quorum, open.size()) - 1];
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

void Progress::witness(const Waiter& waiter, Nanos due) {
  Witness& witness = context_.add_violation();
  const Grant& grant = context_.grant(waiter.grant);
  witness.resource = setup_.resource;
  witness.first_actor = grant.actor;
  witness.first_grant = grant.id;
  witness.first = {grant.called.at, grant.returned.happened() ? grant.returned.at : timeline_.end};
  witness.overlap = {waiter.since, due};
  add_event(witness, grant.called.event);
  for (std::uint32_t slot = 0; slot < setup_.nodes.size(); ++slot) {
    const KeySpanIndex held = cells_[first_cell_ + slot];
    if (held != 0) add_event(witness, timeline_.key_spans[held].opened);
  }
}

}  // namespace

void check_progress(CheckContext& context) {
  bool asked = false;
  std::string reason;
  const auto locks = static_cast<LockIndex>(context.history.setup.locks.size());
  for (LockIndex lock = 0; lock < locks; ++lock) {
    Progress progress(context, lock);
    asked = progress.check() || asked;
    if (reason.empty()) reason = progress.reason();
  }
  if (!asked) reason = "no client requested a lock with a known validity window";
  context.finish(reason);
}

}  // namespace holdfast::check
