// The contents of an RDB file: the keys and the function libraries.
#pragma once

#include <string>
#include <vector>

#include "sim/redis/store/databases.h"

namespace holdfast::sim::redis {

struct Snapshot {
  Databases keys;
  std::vector<std::string> libraries;  // The source code passed to FUNCTION LOAD.

  void clear() {
    keys.clear();
    libraries.clear();
  }
};

}  // namespace holdfast::sim::redis
