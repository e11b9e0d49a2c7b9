// The watchdog of one lease.
#pragma once

#include <memory>

#include <holdfast/task.h>

#include "lockcore/src/lock/hold.h"

namespace holdfast {

// Runs in Lane::watchdog as long as the promise lasts: renews at ttl/3 (with
// LockOptions::watchdog), gives up at max_hold, and tells the loss at valid_until, also when
// nothing is renewed. Sends nothing once release was called or the lock was lost.
Task<void> watch(std::shared_ptr<Hold> hold);

// Lease::extend(): has the watchdog send a renewal at once, and waits for what comes of it.
Task<bool> extend_now(std::shared_ptr<Hold> hold);

}  // namespace holdfast
