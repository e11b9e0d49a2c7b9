// Counters and histograms for one writer at a time and any number of concurrent readers. Updates
// neither block nor allocate.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace holdfast {

// Writers on different threads must be synchronized externally, for example by a mutex.
class Counter {
 public:
  void add(std::uint64_t more = 1) noexcept { set(value() + more); }
  void set(std::uint64_t value) noexcept { value_.store(value, std::memory_order_relaxed); }
  std::uint64_t value() const noexcept { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> value_ = 0;
};

// A copy of a histogram. counts[i] is the number of values in (bounds[i - 1], bounds[i]]. One extra
// bucket at the end counts the values above the last bound.
struct HistogramSnapshot {
  std::span<const std::int64_t> bounds = {};
  std::vector<std::uint64_t> counts = {};
  std::int64_t sum = 0;
  std::int64_t largest = 0;

  std::uint64_t count() const noexcept;
  // Returns 0 if the histogram is empty.
  double mean() const noexcept;
  // Estimates the q-quantile, for q in (0, 1], by linear interpolation within a bucket.
  double quantile(double q) const noexcept;
};

// A histogram of non-negative values.
class Histogram {
 public:
  static constexpr std::size_t kMaxBounds = 24;
  // `bounds` must be ascending, have at most kMaxBounds elements, and outlive the histogram.
  explicit Histogram(std::span<const std::int64_t> bounds) noexcept : bounds_(bounds) {}
  void record(std::int64_t value) noexcept;
  HistogramSnapshot snapshot() const;

 private:
  const std::span<const std::int64_t> bounds_;
  std::array<Counter, kMaxBounds + 1> counts_;
  std::atomic<std::int64_t> sum_ = 0;
  std::atomic<std::int64_t> largest_ = 0;
};

}  // namespace holdfast
