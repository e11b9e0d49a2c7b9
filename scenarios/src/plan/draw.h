// Random choices for the scenario generator. Never draw twice in one argument list: the evaluation
// order depends on the compiler, and a seed must produce the same scenario everywhere.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/core/random.h"

namespace holdfast::plan {

class Draw {
 public:
  Draw(std::uint64_t seed, std::uint64_t stream) : random_(seed, sim::Purpose::faults, stream) {}

  std::uint64_t below(std::uint64_t bound) { return random_.below(bound); }
  bool coin() { return below(2) == 0; }
  bool one_in(std::uint64_t count) { return below(count) == 0; }
  std::int64_t between(std::int64_t least, std::int64_t most) {
    return least + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(most - least + 1)));
  }
  template <class T, std::size_t N>
  T pick(const T (&values)[N]) {
    return values[below(N)];
  }
  std::string name(const std::vector<std::string>& names) { return names[below(names.size())]; }
  // Returns 1 with probability 1/2, 2 with probability 1/4, and so on up to `most`.
  int few(int most) {
    int count = 1;
    while (count < most && coin()) ++count;
    return count;
  }
  // Returns a value in [1, most], spread over several orders of magnitude.
  std::int64_t length(std::int64_t most) {
    std::int64_t value = std::max<std::int64_t>(1, most);
    while (value > 10 && coin()) value /= 3;
    return between(1, value);
  }
  // Returns a value within 25% of `value`, usually much closer.
  std::int64_t near(std::int64_t value) {
    const std::int64_t by = length(value / 4);
    return coin() ? value + by : value - by;
  }
  // Returns a duration in ms of up to 2 * ttl. Favors values near ttl (expiry) and ttl / 3
  // (renewal).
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

}  // namespace holdfast::plan
