// Rate: how much came in a second lately, as INFO shows it: the mean of the last sixteen tenths of
// a second that are over.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <numeric>

#include "sim/core/sim_time.h"

namespace holdfast::sim::redis {

class Rate {
 public:
  void add(SimTime now, std::int64_t amount) {
    go_to(now);
    tenths_[place()] += amount;
  }
  double a_second(SimTime now) {
    go_to(now);
    const auto sum = std::accumulate(tenths_.begin(), tenths_.end(), std::int64_t{0});
    return static_cast<double>(sum - tenths_[place()]) * 10 / kTenths;
  }

 private:
  static constexpr std::size_t kTenths = 16;

  std::size_t place() const { return static_cast<std::size_t>(tenth_) % tenths_.size(); }
  void go_to(SimTime now) {
    const std::int64_t wanted = now.time_since_epoch() / std::chrono::milliseconds(100);
    tenth_ = std::max(tenth_, wanted - static_cast<std::int64_t>(tenths_.size()));
    while (tenth_ < wanted) {
      ++tenth_;
      tenths_[place()] = 0;
    }
  }

  std::array<std::int64_t, kTenths + 1> tenths_ = {};  // with the present one
  std::int64_t tenth_ = 0;
};

}  // namespace holdfast::sim::redis
