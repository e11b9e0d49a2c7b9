// The current or future masters to which a replica's link is faulted. Null matches any master.
#pragma once

#include <algorithm>
#include <vector>

namespace holdfast::sim::redis {

class Replication;

class FaultedLinks {
 public:
  void inject(const Replication* master) {
    if (!contains(master)) masters_.push_back(master);
  }
  void heal(const Replication* master) {  // Null heals all links.
    if (master == nullptr) return masters_.clear();
    std::erase(masters_, master);
  }
  bool affects(const Replication* master) const {
    return !masters_.empty() && (contains(master) || contains(nullptr));
  }

 private:
  bool contains(const Replication* master) const {
    return std::find(masters_.begin(), masters_.end(), master) != masters_.end();
  }

  std::vector<const Replication*> masters_;
};

}  // namespace holdfast::sim::redis
