// Decides whether, and by when, a client can be expected to remove its key from a node.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// Returns the time by which `node` must have executed a command that was due at `time.begin`: after
// one request timeout of uninterrupted reachability. If the lock uses WAIT, the timeout follows the
// node's clock, because the command may be queued behind a WAIT. The result is after `time.end` if
// the node stays unreachable.
Nanos execution_deadline(const CheckContext& context, const Grant& grant, NodeId node,
                         Interval time);

// Returns true if something between the acquire call and `due` may have prevented the client from
// deleting its key on `node`:
// - A connection was lost, so an in-flight SET may execute after the release.
// - The client or the node crashed.
// - The node replied with errors, stopped replying or changed its role.
// - The lock uses WAIT and the node's clock jumped back, which delays commands behind the WAIT.
bool is_cleanup_excused(const CheckContext& context, const Grant& grant, NodeId node, Nanos due);

}  // namespace holdfast::check
