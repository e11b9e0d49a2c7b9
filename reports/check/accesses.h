// Helpers for workload checks, which inspect the accesses that a guarded resource accepted.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// Calls visit(event, moment, grant) for each accepted access to `resource`, in execution order.
// `grant` is the outermost successful acquire under which the client made the access, or 0.
template <typename Visit>
void for_each_accepted(const CheckContext& context, ResourceId resource, Visit visit) {
  for (const EventIndex index : context.timeline.accesses_to[resource]) {
    const Event& event = context.event(index);
    if (!event.is_accepted()) continue;
    const GrantIndex found = context.timeline.find(event.actor, event.grant);
    const GrantIndex outer = found == 0 ? 0 : context.grant(found).outer;
    visit(event, Moment{event.at, index}, outer != 0 && context.grant(outer).acquired ? outer : 0);
  }
}

// Reports a violation caused by one access to `resource` under `grant`. `other` is the grant that
// the access conflicts with. Either grant may be 0.
inline Finding& report_access(CheckContext& context, ResourceId resource, Moment access,
                              GrantIndex grant, GrantIndex other) {
  Finding& finding = context.add_violation_at(access.event, grant, other);
  finding.resource = resource;
  finding.node = context.event(access.event).node;
  finding.first = context.grant(grant).section;
  finding.second = context.grant(other).section;
  return finding;
}

// Calls visit(workload) for each workload that declares the current check. Returns true if any
// call returned true.
template <typename Visit>
bool check_workloads(const CheckContext& context, Visit visit) {
  bool checked = false;
  for (const history::DataChecks& workload : context.history.setup.workloads) {
    if (context.is_declared_by(workload)) checked = visit(workload) || checked;
  }
  return checked;
}

}  // namespace holdfast::check
