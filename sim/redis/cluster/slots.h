// Maps keys to the 16384 hash slots of Redis Cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::sim::redis {

using Slot = std::uint16_t;
inline constexpr std::size_t kSlots = 16384;
inline constexpr Slot kNoSlot = 0xFFFF;

// Returns the slot of `key`, from the CRC16 of its hash tag or, without a tag, of the whole key.
Slot slot_of(std::string_view key);

struct SlotRange {
  Slot first = 0;
  Slot last = 0;  // Inclusive.
  friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

// Returns the slots that `redis-cli --cluster create` gives to master `index` out of `count`.
SlotRange even_slot_range(std::size_t index, std::size_t count);

}  // namespace holdfast::sim::redis
