// bounded-calls: every acquire and release returns within its time bound.
//
// The bound is Event::call_bound() plus 1 % for clock drift plus Setup::slack. Time does not count
// while any thread of the client is paused, and it counts more slowly while the client's clock is
// slow. A call that never returns is measured until the client crashes or the run ends.
//
// Only an acquire that honours its wait has a bound. If a driver does not say, its lock may be one
// that blocks, so the bound applies only if nobody held the lock for the last longest_stall() of
// the call.
//
// Not checked if no call had a bound.
#include <cstdint>
#include <map>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

constexpr Nanos kUnbounded = INT64_MAX / 4;  // Larger bounds are treated as unbounded.

struct Call {
  Moment called, returned;
  Nanos bound = 0;
};

// Reports the call if it exceeded its bound. Returns false if the call was not made or has no
// bound.
bool check_call(CheckContext& context, GrantIndex index, const Call& call) {
  if (!call.called.happened() || call.bound <= 0 || call.bound > kUnbounded) return false;

  // The call lasts until it returns, the client crashes or the run ends.
  const Grant& grant = context.grant(index);
  Interval open{call.called.at, context.timeline.end};
  if (call.returned.happened()) {
    open.end = call.returned.at;
  } else if (grant.crashed.happened()) {
    open.end = grant.crashed.at;
  }

  const Nanos bound = with_timer_drift(call.bound) + context.history.setup.slack;
  if (open.end - open.begin <= bound) return true;
  // The client's timeouts follow its own clock, so they fire late if that clock is slow or frozen.
  const Nanos due = context.timeline.client_deadline(grant.actor, open.begin, bound);
  if (open.end <= due) return true;

  Witness& witness = context.add_violation();
  witness.resource = context.lock(grant.lock).resource;
  witness.first_actor = grant.actor;
  witness.first_grant = grant.id;
  witness.first = open;
  witness.overlap = {due, open.end};
  add_event(witness, call.called.event);
  add_event(witness, call.returned.event);
  return true;
}

// Checks a driver's extend and held calls, which can block, too. They have the bound of the
// acquire.
void check_lease_calls(CheckContext& context) {
  std::map<GrantIndex, Moment> pending;
  for (EventIndex i = 0; i < context.history.events.size(); ++i) {
    const Event& event = context.event(i);
    const GrantIndex index = context.timeline.find(event.actor, event.grant);
    if (context.grant(index).records_requests) continue;
    if (event.is(Kind::renewal_sent, Kind::held_called)) pending[index] = {event.at, i};
    if (!event.is(Kind::renewed, Kind::renewal_failed, Kind::held_returned)) continue;
    if (const auto call = pending.extract(index)) {
      check_call(context, index,
                 {call.mapped(), {event.at, i}, context.grant(index).acquire_bound});
    }
  }

  // These calls never returned.
  for (const auto& [index, called] : pending) {
    check_call(context, index, {called, {}, context.grant(index).acquire_bound});
  }
}

// Returns the time bound of the grant's acquire, or 0 if it has none.
Nanos bound_of_acquire(CheckContext& context, const Grant& grant) {
  if (grant.waiting == history::Waiting::limited) return grant.acquire_bound;
  if (grant.waiting != history::Waiting::undeclared) return 0;

  const Nanos end = grant.time_of(grant.returned, context.timeline.end);
  const bool was_blocked = end - grant.called.at > grant.acquire_bound &&
                           context.held_until(grant, end) > end - longest_stall(*grant.setup);
  return was_blocked ? 0 : grant.acquire_bound;
}

}  // namespace

// Checks the acquire and the release of every grant.
void check_bounded_calls(CheckContext& context) {
  if (!context.history.setup.all_claim(&history::LockClaims::records_requests)) {
    check_lease_calls(context);
  }

  bool any = false;
  const auto count = static_cast<GrantIndex>(context.timeline.grants.size());
  for (GrantIndex i = 1; i < count; ++i) {
    const Grant& grant = context.grant(i);
    any =
        check_call(context, i, {grant.called, grant.returned, bound_of_acquire(context, grant)}) ||
        any;
    any = check_call(context, i,
                     {grant.release_called, grant.release_returned, grant.release_bound}) ||
          any;
  }
  context.finish(any ? "" : "no call had a time bound");
}

}  // namespace holdfast::check
