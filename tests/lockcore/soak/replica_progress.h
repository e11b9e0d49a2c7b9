// Tracks which grants have reached each replica, by fencing token, to determine which grants a
// failover can lose despite WAIT.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/lockcore/soak/topology.h"

namespace holdfast::soak {

class ReplicaProgress {
 public:
  // Records that `replica` has all grants up to `token`.
  void reached(const std::string& replica, std::int64_t token);
  // Records that a replica which has crashed may have acknowledged grants up to `token`.
  void may_have_reached(std::int64_t token);
  // Records a promotion. Returns the grants that another replica had but `replica` lacks.
  TokenRange promote(const std::string& replica);
  void reset();  // Call when the master restarts without data.

 private:
  std::map<std::string, std::int64_t> has_;
  std::int64_t confirmed_ = 0;  // The current master's highest token that reached any replica.
};

}  // namespace holdfast::soak
