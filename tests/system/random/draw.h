// Draw: what random scenarios are drawn with. No two draws stand among one call's arguments: in
// which order those are evaluated is the compiler's choice, and a seed must mean the same scenario
// everywhere.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sim/core/random.h"

namespace holdfast::random {

class Draw {
 public:
  explicit Draw(std::uint64_t seed) : random_(seed, sim::Purpose::faults) {}

  std::uint64_t below(std::uint64_t bound) { return random_.below(bound); }
  bool coin() { return below(2) == 0; }
  bool one_in(std::uint64_t count) { return below(count) == 0; }
  std::string_view true_or_false() { return coin() ? "true" : "false"; }
  std::int64_t between(std::int64_t least, std::int64_t most) {
    return least + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(most - least + 1)));
  }
  template <std::size_t N>
  std::int64_t pick(const std::array<std::int64_t, N>& values) {
    return values[below(N)];
  }
  template <std::size_t N>
  std::string_view word(const std::string_view (&words)[N]) {
    return words[below(N)];
  }
  // Of any order of magnitude up to `most`.
  std::int64_t length(std::int64_t most) {
    std::int64_t value = most;
    while (value > 10 && coin()) value /= 3;
    return between(1, value);
  }
  // Close to it, most often.
  std::int64_t near(std::int64_t value) {
    const std::int64_t by = length(value / 4);
    return coin() ? value + by : value - by;
  }
  // In ms, of any length up to two leases; often about one, after which a key is gone, or a third,
  // after which it is renewed.
  std::int64_t span(std::int64_t ttl) {
    switch (below(8)) {
      case 0:
      case 1:
        return near(ttl);
      case 2:
        return near(ttl / 3);
      default:
        return length(2 * ttl);
    }
  }

 private:
  sim::Random random_;
};

}  // namespace holdfast::random
