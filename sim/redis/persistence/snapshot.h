// The contents of an RDB file: the keys, the function libraries and the replication position.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/redis/store/databases.h"

namespace holdfast::sim::redis {

inline constexpr std::int64_t kEmptySnapshotBytes = 88;

struct Snapshot {
  Databases keys;
  std::vector<std::string> libraries;  // The source code passed to FUNCTION LOAD.
  std::string replid;                  // Empty if the server had no replication stream.
  std::int64_t offset = 0;
  int database = 0;  // The database selected in the stream at `offset`.

  void clear() {
    keys.clear();
    libraries.clear();
    replid.clear();
  }
};

}  // namespace holdfast::sim::redis
