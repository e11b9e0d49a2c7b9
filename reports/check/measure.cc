#include "reports/check/measure.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "reports/check/accesses.h"
#include "reports/check/index/bystanders.h"

namespace holdfast::check {
namespace {

// Sorted intervals that do not overlap.
using Periods = std::vector<Interval>;

// Returns the periods in which at least `least` of the intervals overlap.
Periods covered_periods(const std::vector<Interval>& intervals, std::int64_t least = 1) {
  // At the same time, a beginning sorts before an end, so an empty interval is a period too.
  constexpr int kBegin = 0, kEnd = 1;
  std::vector<std::pair<Nanos, int>> edges;
  edges.reserve(2 * intervals.size());
  for (const Interval& one : intervals) {
    edges.insert(edges.end(), {{one.begin, kBegin}, {std::max(one.begin, one.end), kEnd}});
  }
  std::ranges::sort(edges);

  Periods periods;
  std::int64_t open = 0;
  for (const auto& [at, edge] : edges) {
    if (edge == kBegin && ++open == least) periods.push_back({at, at});
    if (edge == kEnd && open-- == least) periods.back().end = at;
  }
  return periods;
}

std::span<const Interval> periods_touching(const Periods& periods, Interval time) {
  const auto first = std::ranges::lower_bound(periods, time.begin, {}, &Interval::end);
  return {first, std::ranges::upper_bound(first, periods.end(), time.end, {}, &Interval::begin)};
}

// The time in which one fault was in progress.
struct FaultPeriod {
  Interval time;
  bool hits_client = false;
  std::int64_t number = 0;  // 0 for a delay, or a server that was down.
};

// Lists the faults. One with a duration lasts until the messages that it held up have arrived, and
// a server's crash until its restart. Of the faults that never end, only those that hold up
// messages count. A lock has to get over the others, such as a crashed holder or a dead master.
std::vector<FaultPeriod> list_fault_periods(const CheckContext& context) {
  using history::Symptom;
  std::vector<FaultPeriod> faults;
  const auto add = [&](const Event& fired, Nanos end) {
    faults.push_back({{fired.at, end}, fired.actor != 0, fired.fault_number()});
  };

  std::map<std::tuple<std::int64_t, ActorId, NodeId>, const Event*> running;
  std::map<NodeId, Nanos> down_since;
  std::multimap<std::pair<ActorId, NodeId>, std::size_t> delays;  // Positions in `faults`.
  const Bystanders bystanders(context.history, context.timeline);
  for (const Event& event : context.history.events) {
    if (event.grant != 0 || bystanders.are_hit_by(event)) continue;
    if (event.is(Kind::fault_fired)) {
      running[{event.fault_number(), event.actor, event.node}] = &event;
    } else if (event.is(Kind::fault_ended)) {
      const auto fired = running.extract({event.fault_number(), event.actor, event.node});
      if (fired) add(*fired.mapped(), event.at + event.drain_time());
    } else if (event.is(Kind::node_impaired) && event.delay() > 0) {
      // Unlike its fault, an impairment ends only when the last delayed message has arrived.
      if (event.impaired()) {
        delays.emplace(std::pair(event.actor, event.node), faults.size());
        faults.push_back({{event.at, context.timeline.end}, event.actor != 0});
      } else if (const auto delay = delays.extract({event.actor, event.node})) {
        faults[delay.mapped()].time.end = event.at;
      }
    } else if (event.is(Kind::node_crashed)) {
      down_since.try_emplace(event.node, event.at);
    } else if (event.is(Kind::node_started)) {
      const auto crash = down_since.extract(event.node);
      if (crash) faults.push_back({{crash.mapped(), event.at}});
    }
  }

  for (const auto& [id, fired] : running) {
    const Symptom symptom = fired->symptom();
    const bool holds_up_messages = symptom == Symptom::paused || symptom == Symptom::partitioned ||
                                   symptom == Symptom::slow_replies;
    if (holds_up_messages) add(*fired, context.timeline.end);
  }
  return faults;
}

// Knows when a caller could only wait for the end of a fault. That is not so for a fault of the
// servers during which a replica took over, unless it has also cut the caller off from that
// replica.
class Hindrances {
 public:
  explicit Hindrances(const CheckContext& context) : setup_(context.history.setup) {
    if (context.timeline.faults.empty()) return;
    faults_ = list_fault_periods(context);
    for (const Event& event : context.history.events) {
      if (event.is(Kind::node_promoted)) promotions_.push_back(&event);
      if (event.is(Kind::hosts_separated) && event.actor != 0) {
        cuts_[setup_.process_of(event.actor)].emplace(event.fault_number(), event.node);
      }
    }
  }

  const Periods& of(ActorId caller) {
    // All processes that no split has hit share the entry 0.
    const ActorId process =
        cuts_.contains(setup_.process_of(caller)) ? setup_.process_of(caller) : 0;
    if (periods_.contains(process)) return periods_[process];

    std::vector<Interval> times;
    for (const FaultPeriod& fault : faults_) {
      const auto gets_around = [&](const Event* promotion) {
        return fault.time.begin <= promotion->at && promotion->at <= fault.time.end &&
               !cuts_[process].contains({fault.number, promotion->node});
      };
      if (fault.hits_client || std::ranges::none_of(promotions_, gets_around)) {
        times.push_back(fault.time);
      }
    }
    return periods_[process] = covered_periods(times);
  }

 private:
  const history::Setup& setup_;
  std::vector<FaultPeriod> faults_;
  std::vector<const Event*> promotions_;
  // For each process, the numbers of the splits, with each node from which they cut it off.
  std::map<ActorId, std::set<std::pair<std::int64_t, NodeId>>> cuts_;
  std::map<ActorId, Periods> periods_;
};

// Returns true if another caller has got the lock between the grant of an access and that access.
bool is_superseded(const CheckContext& context, const Event& access) {
  const Grant& grant = context.grant(context.timeline.find(access.actor, access.grant));
  if (!grant.acquired) return true;
  const auto& grants = context.timeline.of_lock[grant.lock].acquired;
  const auto returned = [&](GrantIndex one) { return context.grant(one).returned.at; };
  const auto first = std::ranges::upper_bound(grants, grant.granted.at, {}, returned);
  const auto last = std::ranges::upper_bound(first, grants.end(), access.at, {}, returned);
  return std::any_of(first, last, [&](GrantIndex other) { return other != grant.index; });
}

// Returns the grants whose fencing token was too low from the start, so that the resources accepted
// none of their accesses.
std::set<GrantId> list_rejected_grants(const CheckContext& context) {
  std::set<GrantId> rejected;
  for (const EventIndex index : context.timeline.accesses) {
    const Event& access = context.event(index);
    const bool is_fenced_off =
        !access.is_accepted() && access.protection() == history::Protection::none;
    if (is_fenced_off && !is_superseded(context, access)) rejected.insert(access.grant);
  }
  for (const EventIndex access : context.timeline.accesses) {
    if (context.event(access).is_accepted()) rejected.erase(context.event(access).grant);
  }
  return rejected;
}

// The time in which one caller wants one lock.
struct Demand {
  ActorId caller = 0;
  LockIndex lock = kNoLock;
  Interval time;
};

// Returns true if two calls within one TTL both found the lock taken, and nobody got it in between.
bool has_stayed_taken(const CheckContext& context, const Grant& first, const Grant& second) {
  constexpr auto kTaken = history::AcquireOutcome::taken;
  const auto& grants = context.timeline.of_lock[first.lock].acquired;
  const auto returned = [&](GrantIndex one) { return context.grant(one).returned.at; };
  const auto next = std::ranges::upper_bound(grants, first.called.at, {}, returned);
  return first.acquire_outcome == kTaken && second.acquire_outcome == kTaken &&
         second.called.at - first.returned.at < first.setup->ttl &&
         (next == grants.end() || context.grant(*next).sent.at > second.returned.at);
}

// Returns a demand for each acquire call, ordered like Timeline::calls. A caller that soon repeats
// a failed call wants the lock in between, too. A rejected grant is a failed call that lasts for
// its whole job.
std::vector<Demand> list_demands(const CheckContext& context, const std::set<GrantId>& rejected) {
  std::vector<Demand> demands;
  const Grant* previous = nullptr;
  for (const GrantIndex index : context.timeline.calls) {
    const Grant& call = context.grant(index);
    if (!call.called.happened()) continue;
    Interval time{call.called.at, call.time_of(call.returned, context.timeline.end)};
    if (rejected.contains(call.id)) time.end = std::max(time.end, call.section.end);

    const Nanos pause = longest_pause_of_waiter(call.setup->ttl, call.setup->poll) + kTransit;
    const bool is_retry = previous != nullptr &&
                          (!previous->acquired || rejected.contains(previous->id)) &&
                          previous->same_owner(call) && previous->lock == call.lock &&
                          (time.begin - demands.back().time.end <= pause ||
                           has_stayed_taken(context, *previous, call));
    if (is_retry) {
      demands.back().time.end = time.end;
    } else {
      demands.push_back({call.actor, call.lock, time});
    }
    previous = &call;
  }
  return demands;
}

// Finds the longest time for which a caller wanted a lock that nobody held.
class BlockedTime {
 public:
  explicit BlockedTime(const CheckContext& context)
      : context_(context),
        hindrances_(context),
        rejected_(list_rejected_grants(context)),
        demands_(list_demands(context, rejected_)) {
    std::vector<Interval> sections;
    for (std::size_t lock = 0; lock < context.timeline.of_lock.size(); ++lock) {
      sections.clear();
      for (const GrantIndex index : context.timeline.of_lock[lock].acquired) {
        const Grant& grant = context.grant(index);
        if (!rejected_.contains(grant.id)) sections.push_back(grant.section);
      }
      held_.push_back(covered_periods(sections, context.history.setup.locks[lock].permits));
    }
  }

  void measure(Measurement& longest) {
    for (const Demand& demand : demands_) {
      const bool is_in_group = context_.lock(demand.lock).group != 0;
      const Periods of_group = is_in_group ? held_in_group(demand) : Periods();
      const Periods& held = is_in_group ? of_group : held_[demand.lock];

      Nanos free_from = demand.time.begin;
      for (const Interval& hold : periods_touching(held, demand.time)) {
        consider(demand, {free_from, hold.begin}, longest);
        free_from = hold.end;
      }
      consider(demand, {free_from, demand.time.end}, longest);
    }
  }

 private:
  // Returns the periods around `demand` in which any lock that its caller wants together with that
  // one is held. Such a caller cannot use the others either.
  Periods held_in_group(const Demand& demand) const {
    const auto end_of = [](const Demand& one) {
      return std::tuple(one.caller, one.lock, one.time.end);
    };
    std::vector<Interval> holds;
    for (LockIndex lock = 0; lock < static_cast<LockIndex>(held_.size()); ++lock) {
      if (context_.lock(lock).group != context_.lock(demand.lock).group) continue;
      const auto other = std::ranges::lower_bound(
          demands_, std::tuple(demand.caller, lock, demand.time.begin), {}, end_of);
      const bool is_wanted = other != demands_.end() && other->caller == demand.caller &&
                             other->lock == lock && other->time.begin <= demand.time.end;
      if (!is_wanted) continue;
      const auto periods = periods_touching(held_[lock], demand.time);
      holds.insert(holds.end(), periods.begin(), periods.end());
    }
    return covered_periods(holds);
  }

  // Keeps the time `free` of a demand if it is the longest so far.
  void consider(const Demand& demand, Interval free, Measurement& longest) {
    if (free.empty()) return;
    Nanos length = free.length();
    Interval longest_part, part = free;
    for (const Interval& fault : periods_touching(hindrances_.of(demand.caller), free)) {
      length -= intersection(fault, free).length();
      if (fault.begin - part.begin > longest_part.length()) {
        longest_part = {part.begin, fault.begin};
      }
      part.begin = std::min(fault.end, free.end);
    }
    if (part.length() > longest_part.length()) longest_part = part;

    const history::LockSetup& lock = context_.lock(demand.lock);
    const auto& grants = context_.timeline.of_lock[demand.lock].acquired;
    const bool recovers = !grants.empty() && context_.grant(grants.back()).returned.at >= free.end;
    const bool outlasts_demand = free.end == demand.time.end && !recovers;
    if (outlasts_demand && length > longest_stall(lock.ttl, lock.poll)) length = kForEver;

    if (length <= longest.blocked) return;
    longest.blocked = length;
    longest.blocked_from = free.begin;
    longest.blocked_to = free.end;
    longest.without_fault = longest_part;
    longest.blocked_at = longest_part.begin + longest_part.length() / 2;
    longest.waiter = demand.caller;
  }

  const CheckContext& context_;
  Hindrances hindrances_;
  const std::set<GrantId> rejected_;
  const std::vector<Demand> demands_;
  std::vector<Periods> held_;  // For each lock, when all of its permits were in use.
};

// Returns true if a holder read the resource, and wrote it after another client had done so. Unlike
// the property lost-update, this needs no declaration, because it looks only at single holds.
bool has_lost_update(const CheckContext& context, ResourceId resource) {
  std::vector<Moment>& seen = context.workspace.moments;  // When each grant last saw the value.
  seen.assign(context.timeline.grants.size(), Moment());
  Moment written;
  ActorId writer = 0;
  bool is_lost = false;

  for_each_accepted(context, resource, [&](const Event& event, Moment now, GrantIndex grant) {
    if (event.is_write()) {
      is_lost |= seen[grant].before(written) && writer != event.actor;
      written = now;
      writer = event.actor;
    } else if (grant != 0) {
      seen[grant] = now;
    }
  });
  return is_lost;
}

DataState measure_data(const CheckContext& context, bool two_holders) {
  const history::Setup& setup = context.history.setup;
  const auto shows_damage = [&](const CheckInfo& check) {
    return is_damage(check.id) && context.result[check.id].state == State::violated;
  };
  if (std::ranges::any_of(all_checks(), shows_damage)) return DataState::damaged;

  const auto is_semaphore = [](const history::LockSetup& lock) { return lock.permits > 1; };
  if (setup.guarded.empty() || std::ranges::any_of(setup.locks, is_semaphore)) {
    return DataState::not_tested;
  }

  // A lock that refuses every caller keeps the data safe. Two idle holders show nothing.
  if (context.timeline.accesses.empty() && two_holders) return DataState::not_tested;

  const auto is_lost = [&](ResourceId resource) { return has_lost_update(context, resource); };
  if (std::ranges::any_of(setup.guarded, is_lost)) return DataState::damaged;
  const auto is_accepted = [&](EventIndex access) { return context.event(access).is_accepted(); };
  return std::ranges::all_of(context.timeline.accesses, is_accepted) ? DataState::safe
                                                                     : DataState::fenced;
}

}  // namespace

void measure(CheckContext& context) {
  Measurement& measured = context.result.measured;
  const bool two_holders = context.result[Check::mutual_exclusion].state == State::violated;
  measured = {.two_holders = two_holders, .data = measure_data(context, two_holders)};
  BlockedTime(context).measure(measured);
}

}  // namespace holdfast::check
