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
//
// Rules 2 and 3 ignore a cancelled call. They ignore an error unless Setup::low_latency rules out a
// timeout, and in a client's first call, when its library may still be connecting. Replication lag
// can make any WAIT time out, so it turns off all three rules. Locks that are acquired together
// count as one. The lock core also has to meet the rule in retry_progress.h.
//
// Not checked if no client acquired the lock, or if a client starved while the lock was unheld but
// disturbed.
#include <algorithm>
#include <string>

#include "reports/check/contention.h"
#include "reports/check/context.h"
#include "reports/check/retry_progress.h"

namespace holdfast::check {
namespace {

using history::AcquireOutcome;
using history::Waiting;

// Applies rules 2 and 3 to failed acquires.
class Failures {
 public:
  explicit Failures(CheckContext& context) : context_(context) {}

  bool is_unjustified(const Grant& grant) {
    if (grant.acquired || !grant.returned.happened() || !is_the_locks_choice(grant)) return false;
    const Interval call{grant.called.at, grant.returned.at};
    if (gave_up_early(grant)) return context_.calm().is_settled(grant.actor, *grant.setup, call);
    return was_unused(grant) && context_.calm().is_everyone_settled(*grant.setup, call);
  }

 private:
  bool is_the_locks_choice(const Grant& grant) const {
    if (grant.acquire_outcome == AcquireOutcome::taken) return true;
    const Grant& previous = context_.grant(grant.previous_of_actor);
    return context_.history.setup.low_latency && previous.same_owner(grant) &&
           grant.acquire_outcome != AcquireOutcome::cancelled &&
           grant.acquire_outcome != AcquireOutcome::invalid;
  }

  static bool gave_up_early(const Grant& grant) {
    const Nanos clearly_left = std::max<Nanos>(2'000'000'000, 2 * grant.setup->poll);
    const Nanos took = grant.returned.at - grant.called.at;
    const bool tries_once = grant.waiting == Waiting::once ||
                            (grant.waiting == Waiting::undeclared && took < grant.lease / 2);
    return !tries_once && took < grant.wait / 2 && grant.wait - took >= clearly_left;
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
  OverlapIndex uses_;  // The owner of a call is its grant, and that of a key is 0.
};

// Applies the three rules to every acquire. Returns why they were not checked, or "".
std::string check_acquires(CheckContext& context) {
  if (context.history.setup.replicas_lag) return "replication lag can make WAIT time out";

  std::string reason = context.timeline.acquired.empty() ? "no client acquired the lock" : "";
  Failures failures(context);
  for (const GrantIndex index : context.timeline.calls) {
    const Grant& grant = context.grant(index);
    if (grant.setup->ttl == 0) return "the lock's TTL is unknown";

    const Nanos limit = longest_stall(*grant.setup);
    if (const auto stall = find_stall(context, grant, limit, /*needs_calm=*/true)) {
      report_waiter(context, grant, *stall);
    } else if (failures.is_unjustified(grant)) {
      add_event(report_waiter(context, grant, {grant.returned.at, grant.returned.at}),
                grant.returned.event);
    } else if (has_starved(context.timeline, grant) && find_stall(context, grant, limit, false)) {
      reason = "a client starved while nobody held the lock, but faults may be the cause";
    }
  }
  return reason;
}

}  // namespace

void check_progress(CheckContext& context) {
  const history::Setup& setup = context.history.setup;
  if (!setup.all_claim(&history::LockClaims::tracks_leases) || !setup.evidence.server_keys) {
    return context.finish(check_acquires(context));
  }

  const std::string reason = check_retry_progress(context);
  if (reason.empty() && !context.has_violation()) check_acquires(context);
  context.finish(reason);
}

}  // namespace holdfast::check
