// The LockDriver for protocol files, which describe a lock as lists of Redis commands. It adds no
// safeguards of its own, so a file can reproduce the bugs of another lock library.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/clients/lock_driver.h"

namespace holdfast::clients {

struct ProtocolContext;
class ProtocolLease;

class ProtocolDriver final : public LockDriver {
 public:
  // `lock` must have a protocol. The references must outlive the driver.
  ProtocolDriver(Env& env, std::vector<Endpoint> nodes, const model::LockSpec& lock,
                 const model::ClientSpec& client, Observer& observer);

  Task<AcquireResult> acquire(std::string key, LockOptions options) override;
  Task<AcquireResult> acquire_read(std::string key, LockOptions options) override;
  bool has_watchdog() const override { return lock_.options.watchdog; }
  int reentrancy_depth(const Lease& lease) const override;
  Task<AcquireResult> reenter(std::shared_ptr<Lease> lease, LockOptions options) override;
  bool releases_replaced_leases() const override { return true; }
  RoundTrips round_trips() const override;

 private:
  // Runs the acquire steps until they succeed or the wait ends. Reenters `outer` unless it is null.
  Task<AcquireResult> run_attempts(std::string key, LockOptions options, bool reads,
                                   std::shared_ptr<ProtocolLease> outer);

  const model::LockSpec& lock_;
  std::shared_ptr<ProtocolContext> context_;
};

}  // namespace holdfast::clients
