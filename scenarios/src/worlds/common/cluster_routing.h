// Keeps the checker's view of which Redis Cluster node serves a lock in line with the evidence.
#pragma once

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

// Adds the routing changes that the key events of a finished run prove, and removes later records
// of the same changes. Does nothing without a cluster.
// - A replica that executes a client's write has been promoted. A live run polls the roles, so it
//   records the promotion slightly too late.
// - A master that accepts a lock's key from a client or from a migration serves the key's slot. A
//   failover can undo an open migration, and a protocol may store its lock in another slot.
// - A master that becomes the replica of its predecessor has lost its slots to it. This happens if
//   a migration raised the predecessor's epoch during the failover.
void follow_cluster_routing(const model::Scenario& scenario, history::History& history);

}  // namespace holdfast::worlds
