#include "reports/check/cleanup.h"

namespace holdfast::check {

namespace {

// Returns the address that `node` served just before the given event, or 0 if it served none.
NodeId address_of(const CheckContext& context, NodeId node, EventIndex before) {
  NodeId address = node;
  for (EventIndex i = 0; i < before; ++i) {
    const Event& event = context.event(i);
    if (event.kind != Kind::master_changed) continue;
    if (event.node == node) {
      address = event.address();
    } else if (event.address() == address) {
      address = 0;
    }
  }
  return address;
}

// Returns the last instant in `time` at which the client was paused or could not reach the node, or
// `time.begin` if there is none. Ignores outages that follow an uninterrupted `grace_period`.
Nanos unreachable_until(const CheckContext& context, ActorId actor, NodeId node, Interval time,
                        Nanos grace_period) {
  if (!context.timeline.had_disruption && context.timeline.pauses.empty()) return time.begin;
  Reachability& reach = context.workspace.reachability;
  reach.reset(context.history);
  Nanos last = time.begin;
  bool unreachable = false;
  for (const Event& event : context.history.events) {
    if (event.at >= time.end || (!unreachable && event.at >= last + grace_period)) break;
    if (unreachable && event.at > last) last = event.at;
    if (event.kind == Kind::connection_lost && event.actor == actor && event.node == node &&
        event.at > last) {
      last = event.at;
    }
    if (reach.apply(event)) unreachable = !reach.runs(actor) || !reach.reaches(actor, node);
  }
  return unreachable ? time.end : last;
}

}  // namespace

Nanos execution_deadline(const CheckContext& context, const Grant& grant, NodeId node,
                         Interval time) {
  const history::LockSetup& lock = context.lock(grant.lock);
  const Nanos grace_period = lock.request_timeout + context.history.setup.slack;
  const Nanos reached = unreachable_until(context, grant.actor, node, time, grace_period);
  if (lock.replicas == 0) return reached + grace_period;
  return context.timeline.deadline_on_node(node, reached, grace_period);
}

bool is_cleanup_excused(const CheckContext& context, const Grant& grant, NodeId node, Nanos due) {
  if (grant.crashed.happened() && grant.crashed.at <= due) return true;
  if (!context.timeline.had_disruption) return false;
  const auto& events = context.history.events;
  if (!grant.called.happened()) return false;
  const NodeId address = address_of(context, node, grant.called.event);
  for (std::size_t i = grant.called.event; i < events.size(); ++i) {
    const Event& event = events[i];
    if (event.at > due) break;
    const bool here = event.node == node;
    const bool ours = here && (event.actor == grant.actor || event.actor == 0);
    switch (event.kind) {
      case Kind::connection_lost:
        if (ours) return true;
        break;
      case Kind::node_impaired:
        if (ours && !event.delay_only()) return true;
        break;
      case Kind::link_down:
        if (ours && event.link_failure() != history::LinkFailure::hold) return true;
        break;
      case Kind::clock_stepped:
        if (here && event.clock_step() < 0 && context.lock(grant.lock).replicas > 0) return true;
        break;
      case Kind::node_crashed:
      case Kind::node_promoted:
      case Kind::node_demoted:
        if (here) return true;
        break;
      case Kind::master_changed:
        if (here || event.address() == address) return true;
        break;
      default:
        break;
    }
  }
  return false;
}

}  // namespace holdfast::check
