// The 40 hexadecimal digits that Redis draws for a run or a replication history. Here they follow
// from the run's seed, the node and a count: unique, and equal in every replay. Of two replicas
// that are alike in all else sentinels promote the one whose id comes first, so that the seed
// decides.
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
