// Snapshot: what an RDB file holds: the keys, and the libraries of functions.
#pragma once

#include <string>
#include <vector>

#include "sim/redis/keys/databases.h"

namespace holdfast::sim::redis {

struct Snapshot {
  Databases keys;
  std::vector<std::string> libraries;  // as FUNCTION LOAD got them

  void clear() {
    keys.clear();
    libraries.clear();
  }
};

}  // namespace holdfast::sim::redis
