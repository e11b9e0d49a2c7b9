// Reads the run_id, role and uptime of the server behind a connection.
#pragma once

#include <cstddef>
#include <memory>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/lock/client_context.h"
#include "lockcore/src/redis/link.h"

namespace holdfast {

// Updates context->servers() for `node`, unless that was done on `link` within the last second.
// Concurrent callers share one request. Returns false on a timeout or transient error. A server
// that denies INFO or must not be probed is marked as unidentified, which counts as success. If the
// run_id has changed, wakes the watchdogs of all leases. Warns about an unsafe eviction policy.
Task<bool> identify(std::shared_ptr<ClientContext> context, std::size_t node,
                    std::shared_ptr<Link> link, Instant deadline);

}  // namespace holdfast
