#include "tests/lockcore/soak/replica_progress.h"

#include <algorithm>

namespace holdfast::soak {

void ReplicaProgress::reached(const std::string& replica, std::int64_t token) {
  has_[replica] = token;
  may_have_reached(token);
}

void ReplicaProgress::may_have_reached(std::int64_t token) {
  confirmed_ = std::max(confirmed_, token);
}

TokenRange ReplicaProgress::promote(const std::string& replica) {
  const TokenRange lost{has_[replica], confirmed_};
  confirmed_ = lost.above;
  // Higher tokens on other replicas came from the old master and no longer count.
  for (auto& [name, token] : has_) token = std::min(token, confirmed_);
  return lost;
}

void ReplicaProgress::reset() {
  has_.clear();
  confirmed_ = 0;
}

}  // namespace holdfast::soak
