// progress: a lock that nobody holds can be acquired. calm.h defines "calm" and "settled".
//
// 1. No client waits for longer than longest_stall(), which is 2.5 TTLs, while nobody holds the
//    lock and all clients are calm. Every hold and every disturbance restarts the timer, and so a
//    waiter that others keep overtaking is no violation. For a semaphore, one free permit is
//    enough.
// 2. No acquire fails while all clients are settled, no key exists, and no other call or lease is
//    in progress.
// 3. No settled acquire fails before half of its wait, with at least 2 s and two retry intervals
//    left: a lock may give up when its next attempt would come too late. This does not apply to a
//    lock that tries only once. If a driver does not say, a call that took less than half a TTL
//    counts as a single try.
// 4. Rules 1 and 2 also apply during faults that leave the waiter a free quorum (free_quorum.h). A
//    lock on several masters must work without a minority of them.
//
// Rules 2 and 3 ignore a cancelled call. They ignore an error unless Setup::low_latency rules out a
// timeout. They also ignore it in a client's first call, when its library may still be connecting,
// and in its first call after a connection broke, when its library finds that out. Replication lag
// can make any WAIT time out, so it turns off all rules. Locks that are acquired together count as
// one.
//
// Not checked if no client acquired the lock, or if a client starved while the lock was unheld but
// disturbed.
#include <algorithm>
#include <string>

#include "reports/check/contention.h"
#include "reports/check/context.h"
#include "reports/check/free_quorum.h"

namespace holdfast::check {
namespace {

using history::AcquireOutcome;
using history::Waiting;

// Applies rules 2 and 3 to failed acquires.
class Failures {
 public:
  Failures(CheckContext& context, FreeQuorum& free_quorum)
      : context_(context), free_quorum_(free_quorum) {}

  bool is_unjustified(const Grant& grant) {
    if (grant.acquired || !grant.returned.happened() || !is_the_locks_choice(grant)) return false;
    const Interval call{grant.called.at, grant.returned.at};
    if (free_quorum_.failed_alone(grant)) return true;
    if (gave_up_early(grant)) return context_.calm().is_settled(grant.actor, *grant.setup, call);
    return was_unused(grant) && context_.calm().is_everyone_settled(*grant.setup, call);
  }

 private:
  bool is_the_locks_choice(const Grant& grant) const {
    if (grant.acquire_outcome == AcquireOutcome::taken) return true;
    const Grant& previous = context_.grant(grant.previous_of_actor);
    return context_.history.setup.low_latency && previous.same_owner(grant) &&
           grant.acquire_outcome != AcquireOutcome::cancelled &&
           grant.acquire_outcome != AcquireOutcome::invalid &&
           !may_have_dead_connection(grant, previous);
  }

  // Returns true if a connection broke since the `previous` call, and its node is reachable again.
  // A pool hands out such a connection once more.
  bool may_have_dead_connection(const Grant& grant, const Grant& previous) const {
    const auto is_healed_break = [&](EventIndex index) {
      const Event& event = context_.event(index);
      const bool is_own =
          event.actor == 0 || context_.timeline.same_process(event.actor, grant.actor);
      return index < grant.called.event && is_own &&
             event.is(Kind::connection_lost, Kind::node_crashed, Kind::link_down) &&
             context_.calm().path_disturbed_until(grant.actor, event.node, event.at) <
                 grant.called.at;
    };
    return std::ranges::any_of(context_.timeline.disruptions_from(previous.called.event),
                               is_healed_break);
  }

  static bool gave_up_early(const Grant& grant) {
    const Nanos took = grant.returned.at - grant.called.at;
    const bool tries_once =
        grant.waiting == Waiting::once ||
        (grant.waiting == Waiting::undeclared && took < certain_lease(grant.lease));
    return !tries_once && left_wait_unused(*grant.setup, grant.wait, took);
  }

  // Returns true if the lock had no key, and no other call or lease, during the grant's call.
  bool was_unused(const Grant& grant) {
    const Timeline& timeline = context_.timeline;
    if (!context_.history.setup.evidence.server_keys) return false;
    if (uses_.empty()) {
      for (const GrantIndex index : timeline.calls) {
        const Grant& other = context_.grant(index);
        uses_.add(context_.group_of(other.lock),
                  {other.called.at, other.time_of(other.finished(), timeline.end)}, index);
      }
      for (const StoredKey& key : timeline.keys) {
        uses_.add(context_.group_of(key.lock), {key.set.at, key.removed.at});
      }
      uses_.build();
    }

    const Nanos slack = context_.history.setup.slack;
    const Interval call{grant.called.at - slack, grant.returned.at + slack + 1};
    return !uses_.overlaps(context_.group_of(grant.lock), call, grant.index);
  }

  CheckContext& context_;
  FreeQuorum& free_quorum_;
  OverlapIndex uses_;  // The owner of a call is its grant, and that of a key is 0.
};

// Applies the rules to every acquire. Returns why they were not checked, or "".
std::string check_acquires(CheckContext& context) {
  if (context.history.setup.replicas_lag) return "replication lag can make WAIT time out";

  std::string reason = context.timeline.acquired.empty() ? "no client acquired the lock" : "";
  FreeQuorum free_quorum(context);
  Failures failures(context, free_quorum);
  for (const GrantIndex index : context.timeline.calls) {
    const Grant& grant = context.grant(index);
    if (grant.setup->ttl == 0) return "the lock's TTL is unknown";
    if (grant.setup->nodes.empty()) return "the lock's servers are unknown";

    const Nanos limit = longest_stall(*grant.setup);
    auto stall = find_stall(context, grant, limit, /*needs_calm=*/true);
    if (!stall) stall = free_quorum.find_stall(grant, limit);
    if (stall) {
      report_waiter(context, grant, *stall);
    } else if (failures.is_unjustified(grant)) {
      const Interval instant{grant.returned.at, grant.returned.at};
      add_event(report_waiter(context, grant, instant, Rule::failed_acquire), grant.returned.event);
    } else if (has_starved(context.timeline, grant) && find_stall(context, grant, limit, false)) {
      reason = "a client starved while nobody held the lock, but faults may be the cause";
    }
  }
  return reason;
}

}  // namespace

void check_progress(CheckContext& context) { context.finish(check_acquires(context)); }

}  // namespace holdfast::check
