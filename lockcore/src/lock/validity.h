// Computes the end of a lease's validity window from the nodes' confirmations.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

#include <holdfast/time.h>

namespace holdfast {

inline constexpr std::size_t kMaxNodes = 16;

// Stores, for each node, the time until which it is certain to keep the key (send time + ttl -
// drift). The lease is valid as long as a quorum of these times is in the future.
class Validity {
 public:
  // Means "not confirmed". Compares lower than any clock reading.
  static constexpr Instant kNever = Instant::min();

  Validity(std::size_t nodes, std::size_t quorum) noexcept : nodes_(nodes), quorum_(quorum) {
    confirmed_until_.fill(kNever);
  }

  // Extends the node's confirmation to `until`. Never shortens it.
  void confirm(std::size_t node, Instant until) noexcept {
    confirmed_until_[node] = std::max(confirmed_until_[node], until);
  }
  // Discards the confirmation of a node that no longer holds the key.
  void forget(std::size_t node) noexcept { confirmed_until_[node] = kNever; }
  void clear() noexcept { confirmed_until_.fill(kNever); }

  // Returns kNever if fewer than a quorum of nodes have confirmed.
  Instant valid_until() const noexcept {
    auto sorted = confirmed_until_;
    const auto nth = sorted.begin() + static_cast<std::ptrdiff_t>(quorum_ - 1);
    std::nth_element(sorted.begin(), nth, sorted.begin() + static_cast<std::ptrdiff_t>(nodes_),
                     std::greater<>());
    return *nth;
  }

 private:
  std::array<Instant, kMaxNodes> confirmed_until_;
  std::size_t nodes_;
  std::size_t quorum_;
};

}  // namespace holdfast
