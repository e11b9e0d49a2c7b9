#include "sim/redis/cluster/slots.h"

namespace holdfast::sim::redis {

SlotRange even_slot_range(std::size_t index, std::size_t count) {
  // Round to the nearest slot. Three masters get 0-5460, 5461-10922 and 10923-16383.
  const auto bound = [count](std::size_t part) {
    return (2 * part * kSlots + count) / (2 * count);
  };
  return {static_cast<Slot>(bound(index)), static_cast<Slot>(bound(index + 1) - 1)};
}

}  // namespace holdfast::sim::redis
