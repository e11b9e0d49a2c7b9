// Draws one-way network delays from a distribution defined by its median and 99th percentile.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "sim/core/link.h"
#include "sim/core/random.h"

namespace holdfast::sim {

// The distribution has a hard minimum and a long tail. It interpolates linearly, in integers,
// between these quantiles, where m is the median and s = p99 - m:
//   min: m/2   p25: 4m/5   p50: m   p75: m+s/8   p90: m+s/3   p95: m+s/2   p99: m+s   max: m+2s
class LatencyTable {
 public:
  explicit LatencyTable(const Latency& latency = {});  // Raises p99 to at least the median.

  Duration max() const { return Duration(quantiles_.back()); }
  Duration draw(Random& random) const {
    const std::uint64_t position = (random.next() >> 32) * kSteps;
    const std::size_t step = position >> 32;
    const auto part = static_cast<std::int64_t>(position & 0xFFFF'FFFF) >> 12;  // In [0, 2^20).
    const std::int64_t low = quantiles_[step];
    return Duration(low + (((quantiles_[step + 1] - low) * part) >> 20));
  }

 private:
  static constexpr std::size_t kSteps = 100;
  std::array<std::int64_t, kSteps + 1> quantiles_{};
};

}  // namespace holdfast::sim
