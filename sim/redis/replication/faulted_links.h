// FaultedLinks: the masters to whom a server's link is struck by a fault, be it later that it
// follows them. Null stands for whatever master there will be.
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
  void heal(const Replication* master) {  // null: all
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
