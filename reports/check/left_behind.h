// What a client can no longer clean up at a node.
#pragma once

#include "reports/check/case.h"

namespace holdfast::check {

// When the node has executed what the client had sent or was to send at the begin of `time`: a node
// deadline later, in which they could deal with each other. Of a lock that WAITs by the node's own
// clock: it ends a WAIT by that, and the release stands behind it. Beyond the end of `time` when
// they were apart until then.
Nanos executed_by(const Case& one, const Grant& grant, NodeId node, Interval time);

// Whether the TTL alone bounds what the grant left at that node, by what had happened up to `due`:
// a connection to it had died since the acquire was called (what was on its way there may still be
// executed, and the release cannot be queued behind it any more), the client or the node had
// crashed, or the node answered errors, nothing, or took over the address or lost it. Of a lock
// that WAITs also when the node's clock was set back: the node ends a WAIT by that clock, and the
// release stands behind it.
bool only_ttl_bounds(const Case& one, const Grant& grant, NodeId node, Nanos due);

}  // namespace holdfast::check
