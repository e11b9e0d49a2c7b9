// What the invariants that a workload declares read: a guarded resource's accepted accesses, in
// its own order of execution.
#pragma once

#include <cstdint>
#include <string_view>

#include "reports/check/case.h"

namespace holdfast::check {

inline constexpr std::uint8_t kWrote = 1, kAccepted = 2;  // flag bits of access_executed

// Calls visit(event, moment, grant) for each accepted access of the resource. `grant` is the
// outermost successful acquire that it was made under, 0: none.
template <typename Visit>
void each_accepted(const Case& one, ResourceId resource, Visit visit) {
  for (const EventIndex index : one.timeline.accesses) {
    const Event& event = one.event(index);
    if (event.resource != resource || (event.flag & kAccepted) == 0) continue;
    const GrantIndex found = one.timeline.find(event.actor, event.grant);
    const GrantIndex outer = found == 0 ? 0 : one.grant(found).outer;
    visit(event, Moment{event.at, index}, outer != 0 && one.grant(outer).acquired ? outer : 0);
  }
}

inline bool is_write(const Event& event) { return (event.flag & kWrote) != 0; }

// A witness whose instant is one access, by `grant` (0: of nobody's) and, where two are involved,
// after what `other` did. `resource` replaces the lock as what it is about.
Witness& witness_access(Case& one, Invariant invariant, ResourceId resource, Moment access,
                        GrantIndex grant, GrantIndex other);

using Declared = bool history::Workload::*;

// Runs `judge(workload)` for each workload that declares `what`, and closes the invariant: held
// when one of them returned true.
template <typename Judge>
void judge_workloads(Case& one, Invariant invariant, Declared what, std::string_view nothing,
                     Judge judge) {
  const auto& setup = one.history.setup;
  bool declared = false;
  bool judged = false;
  for (const history::Workload& workload : setup.workloads) {
    if (!(workload.*what)) continue;
    declared = true;
    judged = judge(workload) || judged;
  }
  if (!declared) {
    one.close(invariant, kNotDeclared);
  } else if (!setup.evidence.resource) {
    one.close(invariant, "no record of what the resource accepted");
  } else {
    one.close(invariant, judged ? "" : nothing);
  }
}

}  // namespace holdfast::check
