// Generates the 40 hex digits of a run id or replication id from the seed, node and a counter.
// Sentinel breaks ties between replicas by run id, so the seed decides which one is promoted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "reports/history/event.h"

namespace holdfast::sim::redis {

inline void make_random_id(std::uint64_t seed, history::NodeId node, std::uint32_t count,
                           std::string& id) {
  std::uint64_t state = (std::uint64_t{node} << 32 | count) + seed * 0xd1342543de82ef95ULL;
  id.resize(40);
  for (std::size_t at = 0; at < id.size(); at += 8) {
    state += 0x9e3779b97f4a7c15ULL;
    std::uint64_t word = state;
    word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9ULL;
    word = (word ^ (word >> 27)) * 0x94d049bb133111ebULL;
    word ^= word >> 31;
    for (std::size_t digit = 0; digit < 8; ++digit) {
      id[at + digit] = "0123456789abcdef"[(word >> (4 * digit)) & 15];
    }
  }
}

}  // namespace holdfast::sim::redis
