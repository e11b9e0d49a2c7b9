// The checks that need only the calls and their results. Their rules are in contract/, which judges
// all calls in one pass, and CheckContext::finish() reports the breaches. The functions here only
// decide whether the run gave each rule a chance to be violated.
#include "reports/check/contention.h"
#include "reports/check/context.h"
#include "reports/check/contract/leases.h"

namespace holdfast::check {
namespace {

// Returns why the run says nothing about waiting, or "".
std::string_view why_waits_are_unchecked(const CheckContext& context) {
  const history::Setup& setup = context.history.setup;
  if (setup.replicas_lag) return "replication lag can make WAIT time out";
  for (const history::LockSetup& lock : setup.locks) {
    if (lock.ttl == 0) return "the lock's TTL is unknown";
    if (lock.nodes.empty()) return "the lock's servers are unknown";
    if (setup.slowest_round_trip >
        std::min(setup.drivers.empty() ? lock.request_timeout : kSecond, lock.ttl / 2)) {
      return "ordinary latency can make any request time out";
    }
  }
  return context.timeline.acquired.empty() ? "no client acquired the lock" : "";
}

}  // namespace

void check_progress(CheckContext& context) {
  const auto starved_after_fault = [&](GrantIndex index) {
    const Grant& grant = context.grant(index);
    if (!has_starved(context.timeline, grant)) return false;
    const Interval wait = active_interval(context.timeline, grant);
    return context.is_disturbed(grant, wait) ||
           wrong_clock(context.workspace.calls, wait.end, lease_margin(grant.lease)) !=
               contract::Excuse::none;
  };
  const bool is_unclear = std::ranges::any_of(context.timeline.calls, starved_after_fault);
  context.finish(is_unclear ? "a client starved, but faults may be the cause"
                            : why_waits_are_unchecked(context));
}

void check_slow_handover(CheckContext& context) {
  context.finish(context.result.contended_grants > 0 ? why_waits_are_unchecked(context)
                                                     : "no contention");
}

void check_bounded_calls(CheckContext& context) {
  const auto has_bound = [](const Grant& grant) {
    return grant.release_bound > 0 ||
           (grant.acquire_bound > 0 && grant.waiting == history::Waiting::limited);
  };
  context.finish(
      std::ranges::any_of(context.timeline.grants, has_bound) ? "" : "no call had a time bound");
}

void check_undisturbed_hold(CheckContext& context) {
  const auto began_undisturbed = [&](GrantIndex index) {
    const Grant& holder = context.grant(index);
    return !context.is_disturbed(holder, {holder.called.at, holder.returned.at});
  };
  const bool any = std::ranges::any_of(context.timeline.acquired, began_undisturbed);
  context.finish(any ? "" : "no holder was undisturbed");
}

void check_library_crash(CheckContext& context) { context.finish(""); }

}  // namespace holdfast::check
