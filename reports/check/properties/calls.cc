// The checks that need only the calls and their results. Their rules are in contract/, which judges
// all calls in one pass, and CheckContext::finish() reports the breaches. The functions here only
// decide whether the run gave each rule a chance to be violated.
#include "reports/check/context.h"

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

void check_progress(CheckContext& context) { context.finish(why_waits_are_unchecked(context)); }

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
