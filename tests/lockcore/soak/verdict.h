// Checks a soak run, using the workers' records, the resource's logs and the list of failovers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/lockcore/soak/grant_record.h"
#include "tests/lockcore/soak/resource.h"
#include "tests/lockcore/soak/topology.h"

namespace holdfast::soak {

struct Observations {
  Instant begun{};
  std::vector<GrantRecord> grants;
  std::vector<CounterWrite> counter;  // In execution order.
  std::vector<std::string> fenced;    // The grant of each accepted fenced write, in order.
  std::vector<Disruption> disruptions;
  Duration ttl = Duration::max();  // The lock's TTL.
};

struct SoakStats {
  std::uint64_t acquisitions = 0;
  std::uint64_t renewed = 0;  // Grants that stayed valid for longer than one TTL.
  std::uint64_t losses_notified = 0;
  std::uint64_t lease_overlaps = 0;  // Leases during which the lock was granted again.
  std::uint64_t stale_accepted = 0;  // Writes accepted after a write of a later grant.
  std::uint64_t stale_refused = 0;
  std::uint64_t owner_refused = 0;      // Writes by a valid owner that fencing rejected.
  std::uint64_t token_regressions = 0;  // How often the token sequence went backwards.
  std::uint64_t lost_updates = 0;       // Counter increments that were overwritten.
  std::uint64_t unexplained = 0;        // Violations that no disruption explains.
  // Updates lost because a worker stalled between checking its lease and writing. No lock can
  // prevent these.
  std::uint64_t stalled_writes = 0;
  std::vector<std::string> lines;        // One description per violation.
  std::vector<std::string> disruptions;  // One description per disruption.
};

// Counts the violations. A disruption explains a violation if it happened between the two grants
// and could have lost the earlier one. It cannot explain an overlap that starts more than one TTL
// after it.
SoakStats check_soak(Observations seen);

}  // namespace holdfast::soak
