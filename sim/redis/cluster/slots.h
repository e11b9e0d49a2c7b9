// Ranges of Redis Cluster hash slots.
#pragma once

#include <cstddef>

#include "lockcore/src/redis/hash_slot.h"

namespace holdfast::sim::redis {

using Slot = HashSlot;
inline constexpr std::size_t kSlots = kHashSlots;
inline constexpr Slot kNoSlot = 0xFFFF;

struct SlotRange {
  Slot first = 0;
  Slot last = 0;  // Inclusive.
  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

// Returns the slots that `redis-cli --cluster create` gives to master `index` out of `count`.
inline SlotRange even_slot_range(std::size_t index, std::size_t count) {
  // Round to the nearest slot. Three masters get 0-5460, 5461-10922 and 10923-16383.
  const auto bound = [count](std::size_t part) {
    return (2 * part * kSlots + count) / (2 * count);
  };
  return {static_cast<Slot>(bound(index)), static_cast<Slot>(bound(index + 1) - 1)};
}

}  // namespace holdfast::sim::redis
