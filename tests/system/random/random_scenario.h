// Generates scenarios with random lock options, workloads and faults.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "tests/system/random/guarantees.h"

namespace holdfast::random {

struct RandomScenario {
  std::string text;  // Contents of a scenario file.
  Deployment servers = Deployment::one;
  std::array<bool, kGuaranteeTable.size()>
      classes{};  // The fault classes present, indexed by FaultClass.
  // True if the retry interval is long enough that waiters cannot keep splitting the vote.
  bool avoids_livelock = true;
  bool fenced = false;  // The resource checks fencing tokens on every read and write.

  bool has(FaultClass fault_class) const { return classes[static_cast<std::size_t>(fault_class)]; }
};

// Returns the scenario for `seed`. If `protocol` is set, clients use that protocol file instead of
// the lock core. Tests use this as a negative control.
RandomScenario random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol);

}  // namespace holdfast::random
