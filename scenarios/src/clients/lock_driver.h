// The interface between a scenario's client program and the lock implementation under test.
//
// Most locks need only a protocol file or a driver. To build a new kind into the program:
//
// 1. Implement LockDriver, and LockLibrary, which gives each caller in a process its own driver.
//    Use only Env and RedisClient, so that the lock runs in both worlds.
// 2. Add it to the variant in LockSpec, and construct it in make_lock_library(). Add a setting that
//    selects it to the parser, the schema and format.md.
// 3. In lock_claims.cc, declare what it promises its holders, and which events it records. Those
//    LockClaims are all that the checker knows about a lock.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <holdfast/acquire_all.h>
#include <holdfast/async_client.h>
#include <holdfast/detail/assert.h>

#include "lockcore/src/lock/full_lock_options.h"
#include "scenarios/src/clients/guarded_resource.h"
#include "scenarios/src/model/model.h"

namespace holdfast::clients {

class ObserverBridge;
struct ClientSetup;

// The maximum number of sequential round trips in one acquire attempt and in one release. The
// bounded-calls check allows one request timeout for each. The default is a script plus WAIT.
struct RoundTrips {
  int acquire = 2;
  int release = 2;
};

// Each incarnation of a client has its own driver and makes one call at a time. The driver emits
// LockEvents to its Observer, from which the history is written. It must number its acquisitions
// from 1 and emit at least acquire_called, attempt_sent, release_called and released.
class LockDriver {
 public:
  virtual ~LockDriver() = default;

  // Tries to acquire `key` for up to options.wait. The result has a lease exactly on success.
  virtual Task<AcquireResult> acquire(std::string key, FullLockOptions options) = 0;
  // These operate on a lease from this driver, which the caller keeps alive during the call.
  virtual Task<ReleaseOutcome> release(Lease& lease) { return lease.release(); }
  // Makes the next release follow an exception in the protected code.
  virtual void throw_in_section() {}
  // Returns a library's own answer for a check_held step, for which it may ask its server. Returns
  // nullopt if there is none besides Lease::held().
  virtual Task<std::optional<bool>> ask_held(Lease& /*lease*/) { co_return std::nullopt; }
  // Returns true for a leader election. The library keeps campaigning after a loss, so the client
  // must at once either acquire again, which waits for the next term, or release.
  virtual bool is_election() const { return false; }

  // Returns true if the lock renews its leases in the background.
  virtual bool has_watchdog() const = 0;
  virtual RoundTrips round_trips() const { return {}; }

  // The remaining features are optional. A scenario that needs a missing one is rejected.

  // Returns the number of release() calls that free a reentrant lease, or 0 for any other lease.
  virtual int reentrancy_depth(const Lease& /*lease*/) const { return 0; }
  // Returns true if a lease is still released after the client has acquired its key anew.
  virtual bool releases_replaced_leases() const { return false; }
  // Acquires a reentrant lease again. On success, the result contains `lease`.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): overrides are coroutines.
  virtual Task<AcquireResult> reenter(std::shared_ptr<Lease> /*lease*/,
                                      FullLockOptions /*options*/) {
    HOLDFAST_UNREACHABLE();
  }
  // Like acquire(), for a lock that readers share.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): as above.
  virtual Task<AcquireResult> acquire_read(std::string /*key*/, FullLockOptions /*options*/) {
    HOLDFAST_UNREACHABLE();
  }
  // A store keeps the guarded resources itself, and performs each read and write.
  virtual bool is_store() const { return false; }
  virtual Task<AccessResult> access(const std::string& /*resource*/, Access /*access*/) {
    HOLDFAST_UNREACHABLE();
  }
  // Acquires all of the keys or none.
  virtual Task<AcquireAllResult> acquire_all(const std::vector<std::string>& /*keys*/,
                                             const FullLockOptions& /*options*/) {
    HOLDFAST_UNREACHABLE();
  }
  virtual Task<ReleaseOutcome> release_all(LeaseSet& set) { return set.release(); }
  // Asks the acquire in progress to return early. The acquire may still succeed.
  virtual void cancel() { HOLDFAST_UNREACHABLE(); }
  // Cancels the request that has acquired the lease. A lock without contexts has nothing to do.
  virtual void cancel_hold(Lease& /*lease*/) {}
};

// One instance of a lock implementation, which all callers of a process share.
class LockLibrary {
 public:
  virtual ~LockLibrary() = default;
  // Returns the driver of the process's next caller. The arguments must outlive the driver's calls.
  virtual std::shared_ptr<LockDriver> add_caller(const ClientSetup& caller,
                                                 ObserverBridge& bridge) = 0;
};

}  // namespace holdfast::clients
