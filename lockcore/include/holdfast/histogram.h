// Counter and Histogram: figures that one thread at a time adds to, without waiting or allocating,
// while any thread reads them.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace holdfast {

// Writers take turns: what one has added is seen by the next (as by a mutex that changes hands).
class Counter {
 public:
  void add(std::uint64_t more = 1) noexcept { set(value() + more); }
  void set(std::uint64_t value) noexcept { value_.store(value, std::memory_order_relaxed); }
  std::uint64_t value() const noexcept { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> value_ = 0;
};

// A histogram as it was read: counts[i] values up to bounds[i] and above bounds[i - 1]; the last
// count, for which there is no bound, has all that are larger.
struct HistogramSnapshot {
  std::span<const std::int64_t> bounds = {};
  std::vector<std::uint64_t> counts = {};
  std::int64_t sum = 0;
  std::int64_t largest = 0;

  std::uint64_t count() const noexcept;
  // 0 when there are no values.
  double mean() const noexcept;
  // Of q in (0, 1]: q of the values are not above it, as if they lay evenly within their bounds.
  double quantile(double q) const noexcept;
};

// Of values from 0 on.
class Histogram {
 public:
  static constexpr std::size_t kMaxBounds = 24;
  // `bounds` grow, are kMaxBounds at most, and outlive it.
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
