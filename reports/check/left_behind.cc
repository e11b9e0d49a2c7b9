#include "reports/check/left_behind.h"

namespace holdfast::check {

using history::Kind;

namespace {

// The address at which clients were told to find the node before that event; 0: at none.
std::int64_t address_of(const Case& one, NodeId node, EventIndex before) {
  auto address = static_cast<std::int64_t>(node);
  for (EventIndex i = 0; i < before; ++i) {
    const Event& event = one.event(i);
    if (event.kind != Kind::master_changed) continue;
    if (event.node == node) {
      address = event.a;
    } else if (event.a == address) {
      address = 0;
    }
  }
  return address;
}

// The last instant within `time` at which the actor could not have reached the node, or did not
// run; its begin when there is none, its end when it was so to the end. Once they could have dealt
// with each other for `patience` without a break, a later one excuses nothing.
Nanos unreachable_until(const Case& one, ActorId actor, NodeId node, Interval time,
                        Nanos patience) {
  if (!one.timeline.reachability && one.timeline.pauses.empty()) return time.begin;
  Reachability& reach = one.workspace.reachability;
  reach.reset(one.history);
  Nanos last = time.begin;
  bool cut = false;
  for (const Event& event : one.history.events) {
    if (event.at >= time.end || (!cut && event.at >= last + patience)) break;
    if (cut && event.at > last) last = event.at;
    if (event.kind == Kind::connection_lost && event.actor == actor && event.node == node &&
        event.at > last) {
      last = event.at;
    }
    if (reach.apply(event)) cut = !reach.runs(actor) || !reach.reaches(actor, node);
  }
  return cut ? time.end : last;
}

}  // namespace

Nanos executed_by(const Case& one, const Grant& grant, NodeId node, Interval time) {
  const history::LockSetup& lock = one.lock(grant.lock);
  const Nanos patience = lock.request_timeout + one.history.setup.slack;
  const Nanos reached = unreachable_until(one, grant.actor, node, time, patience);
  if (lock.replicas == 0) return reached + patience;
  return one.timeline.counted_at(node, reached, patience);
}

bool only_ttl_bounds(const Case& one, const Grant& grant, NodeId node, Nanos due) {
  if (grant.crashed.happened() && grant.crashed.at <= due) return true;
  if (!one.timeline.reachability) return false;
  const auto& events = one.history.events;
  if (!grant.called.happened()) return false;
  const std::int64_t address = address_of(one, node, grant.called.event);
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
        if (ours && event.b == 0) return true;
        break;
      case Kind::link_down:
        if (ours && event.b != 1) return true;
        break;
      case Kind::clock_stepped:
        if (here && event.a < 0 && one.lock(grant.lock).replicas > 0) return true;
        break;
      case Kind::node_crashed:
      case Kind::node_promoted:
      case Kind::node_demoted:
        if (here) return true;
        break;
      case Kind::master_changed:
        if (here || event.a == address) return true;
        break;
      default:
        break;
    }
  }
  return false;
}

}  // namespace holdfast::check
