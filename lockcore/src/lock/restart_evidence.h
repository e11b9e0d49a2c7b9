// Finds out what the recent start of a master means for the leases that were granted before it.
//
// - It was a restart if the client has seen another process as the master. A new client learns that
//   from a Sentinel or a replica that has known one.
// - A restart is harmless if the master has loaded an append-only file with `appendfsync always`,
//   if all its replicas have kept running and have continued from where they were, or if it has
//   synced with its predecessor and was then promoted. A snapshot, or a file that is synced less
//   often, may lack the last writes.
#pragma once

#include <cstddef>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

// Returns true if the start of the key's master matters to `lease`, and may have new evidence.
bool must_examine_start(LeaseState& lease);

// The same before an attempt is sent, which matters only if a restart would refuse that.
bool must_reexamine_restart(LeaseState& lease);

// Updates MasterFacts::start for the master of the lease's key. Returns false if that has not
// replied by `deadline`. `lease` must outlive the task.
Task<bool> examine_start(LeaseState& lease, Instant deadline);

}  // namespace holdfast
