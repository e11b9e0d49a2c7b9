#include <algorithm>
#include <numeric>

#include <holdfast/histogram.h>

namespace holdfast {

std::uint64_t HistogramSnapshot::count() const noexcept {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

double HistogramSnapshot::mean() const noexcept {
  const std::uint64_t all = count();
  return all == 0 ? 0 : static_cast<double>(sum) / static_cast<double>(all);
}

double HistogramSnapshot::quantile(double q) const noexcept {
  const double rank = q * static_cast<double>(count());
  double below = 0;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const auto here = static_cast<double>(counts[i]);
    if (here > 0 && below + here >= rank) {
      const std::int64_t bottom = i == 0 ? 0 : bounds[i - 1];
      std::int64_t top = std::max(largest, bottom);
      if (i < bounds.size()) top = std::min(top, bounds[i]);
      const double share = std::max(0.0, rank - below) / here;
      return static_cast<double>(bottom) + static_cast<double>(top - bottom) * share;
    }
    below += here;
  }
  return static_cast<double>(largest);
}

void Histogram::record(std::int64_t value) noexcept {
  const auto bound = std::lower_bound(bounds_.begin(), bounds_.end(), value);
  counts_[static_cast<std::size_t>(bound - bounds_.begin())].add();
  sum_.store(sum_.load(std::memory_order_relaxed) + value, std::memory_order_relaxed);
  if (value > largest_.load(std::memory_order_relaxed)) {
    largest_.store(value, std::memory_order_relaxed);
  }
}

HistogramSnapshot Histogram::snapshot() const {
  HistogramSnapshot read;
  read.bounds = bounds_;
  for (std::size_t i = 0; i <= bounds_.size(); ++i) read.counts.push_back(counts_[i].value());
  read.sum = sum_.load(std::memory_order_relaxed);
  read.largest = largest_.load(std::memory_order_relaxed);
  return read;
}

}  // namespace holdfast
