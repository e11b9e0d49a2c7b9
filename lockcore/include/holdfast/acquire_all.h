// acquire_all(): several locks at once, all or none.
//
//   std::vector<std::string> keys = {"stock/7", "stock/3"};  // not in the call: see lock.h
//   AcquireAllResult result = co_await acquire_all(client, keys, options, std::stop_token());
//   if (!result.leases) co_return;  // result.text says why
//   work();
//   ReleaseOutcome outcome = co_await result.leases->release();
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include <holdfast/lock.h>

namespace holdfast {

// The leases that one acquire_all() has got.
class LeaseSet {
 public:
  LeaseSet(Env& env, std::vector<std::shared_ptr<Lease>> members)
      : env_(env), env_lifetime_(env.lifetime()), members_(std::move(members)) {}

  // As of Lease, of all of them: held while every one is, valid until the first ends.
  bool held();
  Instant valid_until() const;
  // By the order of their keys.
  const std::vector<std::shared_ptr<Lease>>& members() const noexcept { return members_; }
  // Releases all at the same time. What is worst of the members' outcomes: unknown, not_owner,
  // already_expired, released. Returns within what one release may take.
  Task<ReleaseOutcome> release();
  // Lease::extend() of all at the same time: true when each was extended.
  Task<bool> extend();

 private:
  Env& env_;
  std::weak_ptr<const void> env_lifetime_;  // it may outlive it, as a Lease
  std::vector<std::shared_ptr<Lease>> members_;
};

struct AcquireAllResult {
  AcquireOutcome outcome = AcquireOutcome::invalid;
  std::shared_ptr<LeaseSet> leases = nullptr;  // set exactly when outcome is acquired
  std::string text = {};                       // which key failed, and why
  std::string failed_key = {};                 // that key; empty when all did, or none alone
};

// A single instance is asked for all of them by one script, and its replicas confirm all at once
// (LockOptions::replicas). Else they are taken one after the other in the order of their keys'
// bytes, so that two callers cannot wait for each other. A key that is named twice is taken once.
// options.wait is for all together.
// While a later one is waited for, the watchdogs of the earlier ones renew them (not with
// options.watchdog = false: then they may end meanwhile). When one fails, those that were taken are
// released before this returns; when at the end one was lost or too little validity is left, they
// are, too, and all are asked for again while options.wait lasts (then: too_late). Bounded by
// options.wait, one try for each key, and one release. `client` outlives it, and so does
// `listener`, if any.
Task<AcquireAllResult> acquire_all(LockClient& client, std::vector<std::string> keys,
                                   LockOptions options, std::stop_token stop,
                                   AttemptListener* listener = nullptr);

}  // namespace holdfast
