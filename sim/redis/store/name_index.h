// A hash index over an array that the caller owns. It searches small arrays linearly and uses open
// addressing for larger ones. Erased items stay in the index until rebuild().
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

namespace holdfast::sim::redis {

// Hashes eight bytes at a time. The hash affects only speed, never an observable order.
inline std::uint64_t hash_of(std::string_view text) {
  constexpr std::uint64_t kMultiplier = 0x9e3779b97f4a7c15ULL;
  std::uint64_t hash = text.size() * kMultiplier;
  std::size_t at = 0;
  for (; at + 8 <= text.size(); at += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, text.data() + at, sizeof word);
    hash = (hash ^ word) * kMultiplier;
    hash ^= hash >> 32;
  }
  for (; at < text.size(); ++at) hash = (hash ^ static_cast<unsigned char>(text[at])) * kMultiplier;
  return hash ^ (hash >> 29);
}

class NameIndex {
 public:
  static constexpr std::size_t kNone = ~std::size_t{0};

  // Returns the position below `used` for which matches(position) is true, or kNone.
  template <class Predicate>
  std::size_t find(std::uint64_t hash, std::size_t used, Predicate matches) const {
    if (used <= kMaxLinearSearch) {
      for (std::size_t i = 0; i < used; ++i) {
        if (matches(i)) return i;
      }
      return kNone;
    }
    const std::size_t mask = slots_.size() - 1;
    for (std::size_t at = hash & mask; slots_[at] != 0; at = (at + 1) & mask) {
      if (matches(slots_[at] - 1)) return slots_[at] - 1;
    }
    return kNone;
  }

  // Indexes the item that was just appended at position used - 1.
  template <class HashAt>
  void add(std::size_t used, HashAt hash_at) {
    if (used <= kMaxLinearSearch) return;
    if (used == kMaxLinearSearch + 1 || 2 * used > slots_.size()) return rebuild(used, hash_at);
    put(hash_at(used - 1), used);
  }

  // Rebuilds the index after items have moved.
  template <class HashAt>
  void rebuild(std::size_t used, HashAt hash_at) {
    if (used <= kMaxLinearSearch) return;
    const std::size_t wanted = std::max<std::size_t>(64, std::bit_ceil(4 * used));
    slots_.assign(std::max(wanted, slots_.size()), 0);
    for (std::size_t i = 0; i < used; ++i) put(hash_at(i), i + 1);
  }

 private:
  static constexpr std::size_t kMaxLinearSearch = 8;

  void put(std::uint64_t hash, std::size_t value) {
    const std::size_t mask = slots_.size() - 1;
    std::size_t at = hash & mask;
    while (slots_[at] != 0) at = (at + 1) & mask;
    slots_[at] = static_cast<std::uint32_t>(value);
  }

  std::vector<std::uint32_t> slots_;  // Position + 1, or 0 if free. The size is a power of two.
};

}  // namespace holdfast::sim::redis
