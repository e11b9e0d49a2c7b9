// Deletes lock keys, either for the owner or as background cleanup.
#pragma once

#include <cstddef>
#include <memory>

#include <holdfast/task.h>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

// Implements Lease::release().
Task<ReleaseOutcome> release(std::shared_ptr<LeaseState> lease);

// Deletes the key of a failed attempt in the background, on every node that the attempt was sent
// to. Each release uses the attempt's connection, so it executes after the attempt, even if the
// socket is replaced (see server_connection.h). The token must not be reused.
void clean_up(const std::shared_ptr<LeaseState>& lease);

// Deletes a key that `node` set or extended after the lease was lost. Does nothing if release() has
// already queued a deletion, or if the Lease was destroyed without a release.
void release_late_key(const std::shared_ptr<LeaseState>& lease, std::size_t node);

}  // namespace holdfast
