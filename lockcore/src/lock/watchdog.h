// The background task that renews a lease and reports its loss.
#pragma once

#include <memory>

#include <holdfast/task.h>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

// Runs until the lease ends. Renews it every ttl/3 if LockOptions::watchdog is set. Always serves
// extend() calls, enforces max_hold and reports the expiry.
Task<void> run_watchdog(std::shared_ptr<LeaseState> lease);

// Implements Lease::extend(): asks the watchdog for a renewal and waits for the result.
Task<bool> extend_now(std::shared_ptr<LeaseState> lease);

}  // namespace holdfast
