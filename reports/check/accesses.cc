#include "reports/check/accesses.h"

namespace holdfast::check {

// Reports a violation at the instant of the access, with the critical sections of both grants.
Witness& report_access(CheckContext& context, ResourceId resource, Moment access, GrantIndex grant,
                       GrantIndex other) {
  Witness& witness = grant != 0 ? context.add_violation(grant, other) : context.add_violation();

  const Event& event = context.event(access.event);
  witness.first_actor = event.actor;
  witness.resource = resource;
  witness.node = event.node;
  if (grant != 0) witness.first = context.grant(grant).section;
  if (other != 0) witness.second = context.grant(other).section;
  witness.overlap = {access.at, access.at};
  add_event(witness, access.event);
  return witness;
}

}  // namespace holdfast::check
