// The LockDriver for protocol files, which describe a lock as lists of Redis commands. It adds no
// safeguards of its own, so a file can reproduce the bugs of another lock library.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "scenarios/workload/lock_driver.h"

namespace holdfast::workload {

struct ProtocolContext;

class ProtocolDriver final : public LockDriver {
 public:
  // `process_token` is used if the protocol sets "token": "process". The references must outlive
  // the driver.
  ProtocolDriver(Env& env, std::vector<Endpoint> nodes, const scenario::Protocol& protocol,
                 std::string process_token, Observer& observer);

  // Uses only the options ttl, wait, retry, retry_jitter and request_timeout.
  Task<AcquireResult> acquire(std::string key, LockOptions options) override;
  bool has_watchdog() const override;
  RoundTrips round_trips() const override;

 private:
  std::shared_ptr<ProtocolContext> context_;
};

}  // namespace holdfast::workload
