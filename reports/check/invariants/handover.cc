// handover: a waiter gets a lock that nobody holds well before a TTL has passed.
//
// 1. While the lock is free, no client waits for half a TTL. This applies only until the first
//    fault other than a pause of at most 250 ms, which is enough to miss a wake-up message.
// 2. No calm waiter (see calm.h) is kept out for a quarter of a TTL by keys that its own call has
//    set on a quorum. This applies only while each node has failed to reply at most once, and
//    there has been no other fault. After two faults, the cleanup itself may have been lost.
// 3. The server does not keep refusing a waiter for a TTL while the lock has no key (see
//    free_quorum.h). The history does not show how long a library's queue entries are meant to
//    live.
//
// thresholds.h has the exact times. No lock promises them, so the invariant is checked only if
// Setup::checks_handover is set. `progress` is the bound that every lock must meet.
//
// Not checked without contention or a lost reply.
#include <algorithm>
#include <map>
#include <set>

#include "reports/check/contention.h"
#include "reports/check/context.h"
#include "reports/check/free_quorum.h"

namespace holdfast::check {
namespace {

// Returns the time of the first fault that is neither negligible nor `is_mild`, or INT64_MAX.
Nanos first_fault_unless(CheckContext& context, const auto& is_mild) {
  for (const EventIndex index : context.timeline.faults) {
    const Event& fault = context.event(index);
    if (!fault.is(Kind::fault_fired) || context.calm().is_negligible(fault)) continue;
    if (!is_mild(fault)) return fault.at;
  }
  return INT64_MAX;
}

void check_idle_waiters(CheckContext& context) {
  const Timeline& timeline = context.timeline;
  const Nanos until = first_fault_unless(context, [&](const Event& fault) {
    return fault.symptom() == history::Symptom::paused && fault.node == 0 &&
           timeline.running_from(fault.actor, fault.at, 1) <= fault.at + kBackgroundGrace;
  });

  for (const GrantIndex index : timeline.calls) {
    const Grant& grant = context.grant(index);
    const Nanos limit = slowest_handover(*grant.setup, grant.lease);
    const auto stall = find_stall(context, grant, limit, /*needs_calm=*/true);
    if (!stall || stall->end >= until) continue;

    // A pause can make a request time out, and the key of that attempt then blocks everyone.
    const auto is_left_over = [&](const StoredKey& key) {
      const Grant& owner = context.grant(key.grant);
      const bool is_held = overlap(owner.section, *stall) && owner.token == key.token;
      return key.lock == grant.lock && !is_held && overlap({key.set.at, key.removed.at}, *stall);
    };
    if (std::ranges::none_of(timeline.keys, is_left_over)) report_waiter(context, grant, *stall);
  }
}

// Checks rule 2. Returns true if it applied to a lost reply.
bool check_own_keys(CheckContext& context) {
  std::set<NodeId> failed;
  const Nanos until = first_fault_unless(context, [&](const Event& fault) {
    return fault.symptom() == history::Symptom::failed_replies && failed.insert(fault.node).second;
  });
  if (failed.empty()) return false;

  std::map<GrantIndex, std::set<NodeId>> blocked;
  for (const StoredKey& key : context.timeline.keys) {
    if (key.grant == 0) continue;
    const Grant& grant = context.grant(key.grant);
    const Nanos limit = longest_self_block(*grant.setup, grant.lease);
    const Nanos end = std::min(key.removed.at, grant.time_of(grant.returned, context.timeline.end));
    const Interval stall{end - limit - context.history.setup.slack, end};
    if (stall.begin < key.set.at || end >= until || !context.calm().is_calm(grant.actor, stall) ||
        context.held_until(grant, end) > stall.begin) {
      continue;
    }

    std::set<NodeId>& nodes = blocked[key.grant];
    const bool is_new = nodes.insert(context.timeline.address_of(key.node)).second;
    if (is_new && nodes.size() == grant.setup->quorum) {
      add_event(report_waiter(context, grant, stall, Rule::own_key), key.set.event);
    }
  }
  return true;
}

void check_refused_waiters(CheckContext& context) {
  FreeQuorum free_quorum(context);
  for (const GrantIndex index : context.timeline.calls) {
    const Grant& grant = context.grant(index);
    const auto refused =
        free_quorum.find_refusals(grant, longest_refusal(*grant.setup, grant.lease));
    if (refused) report_waiter(context, grant, *refused, Rule::refused);
  }
}

}  // namespace

void check_handover(CheckContext& context) {
  const history::Setup& setup = context.history.setup;
  if (setup.replicas_lag) return context.finish("replication lag can make WAIT time out");
  if (context.timeline.acquired.empty()) return context.finish("no client acquired the lock");
  if (std::ranges::count(setup.locks, 0, &history::LockSetup::ttl) > 0) {
    return context.finish("the lock's TTL is unknown");
  }

  check_idle_waiters(context);
  if (!context.has_violation()) check_refused_waiters(context);
  const bool lost_reply = check_own_keys(context);
  context.finish(lost_reply || context.result.contended_grants > 0 ? "" : "no contention");
}

}  // namespace holdfast::check
