#include "tests/lockcore/soak/topology.h"

#include <utility>

namespace holdfast::soak {

void Topology::run_due(Instant now) {
  for (std::size_t i = 0; i < due_.size();) {
    if (due_[i].at > now) {
      ++i;
      continue;
    }
    const auto act = std::move(due_[i].act);
    due_.erase(due_.begin() + static_cast<std::ptrdiff_t>(i));
    act();
  }
}

}  // namespace holdfast::soak
