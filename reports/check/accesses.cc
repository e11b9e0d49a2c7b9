#include "reports/check/accesses.h"

namespace holdfast::check {

Witness& witness_access(Case& one, Invariant invariant, ResourceId resource, Moment access,
                        GrantIndex grant, GrantIndex other) {
  Witness& witness = grant != 0 ? one.violated(invariant, grant, other) : one.violated(invariant);
  const Event& event = one.event(access.event);
  witness.first_actor = event.actor;
  witness.resource = resource;
  witness.node = event.node;
  if (grant != 0) witness.first = one.grant(grant).section;
  if (other != 0) witness.second = one.grant(other).section;
  witness.overlap = {access.at, access.at};
  add_event(witness, access.event);
  return witness;
}

}  // namespace holdfast::check
