#include "lockcore/src/lock/lease_handle.h"

#include <algorithm>

#include "lockcore/src/lock/release.h"
#include "lockcore/src/lock/watchdog.h"

namespace holdfast {

namespace {

// Checks the clock itself, so that the owner sees the expiry even if the watchdog is paused.
Task<bool> wait_for_loss(std::shared_ptr<LeaseState> lease, Instant until) {
  Env& env = lease->env();
  for (;;) {
    if (!lease->check_valid()) co_return true;
    if (env.now() >= until) co_return false;
    const Instant wake = std::min(until, lease->valid_until());
    co_await Wait(lease->changed(), wake);
  }
}

}  // namespace

// These tasks share ownership of the state, because they may outlive the handle.
Task<bool> LeaseHandle::wait_lost_until(Instant until) { return wait_for_loss(lease_, until); }
Task<bool> LeaseHandle::extend() { return extend_now(lease_); }
Task<ReleaseOutcome> LeaseHandle::release() { return holdfast::release(lease_); }

}  // namespace holdfast
