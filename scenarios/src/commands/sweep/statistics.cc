#include "scenarios/src/commands/sweep/statistics.h"

#include <algorithm>
#include <boost/math/distributions/gamma.hpp>
#include <boost/math/distributions/normal.hpp>
#include <boost/math/distributions/students_t.hpp>

namespace holdfast::sweep {
namespace {

constexpr double kTail = 0.025;

double gamma_quantile(double mean, double variance, double fraction) {
  return quantile(boost::math::gamma_distribution<>(mean * mean / variance, variance / mean),
                  fraction);
}

}  // namespace

// Computes the gamma interval of Fay and Feuer (Statistics in Medicine 16, 1997), with the variance
// between runs. It reduces to the exact Poisson interval if the events are independent.
std::optional<Rate> estimate_rate(std::vector<Observation> runs) {
  std::sort(runs.begin(), runs.end());  // Floating-point sums depend on their order.
  double events = 0;
  double exposure = 0;
  for (const Observation& run : runs) {
    events += run.events;
    exposure += run.exposure;
  }
  if (runs.size() < 2 || exposure <= 0) return std::nullopt;

  Rate rate{.estimate = events / exposure};
  double squares = 0;
  double largest_burst = 1;
  for (const Observation& run : runs) {
    const double excess = run.events - rate.estimate * run.exposure;
    squares += excess * excess;
    largest_burst = std::max(largest_burst, excess);
  }

  // Student's t widens the interval, because the variance is itself an estimate.
  const auto count = static_cast<double>(runs.size());
  const double widening =
      quantile(boost::math::students_t(count - 1), kTail) / quantile(boost::math::normal(), kTail);
  const double variance = std::max(events, squares * count / (count - 1) * widening * widening);

  // The upper limit allows for one more burst than was seen.
  if (events > 0) rate.low = gamma_quantile(events, variance, kTail) / exposure;
  if (rate.low < rate.estimate / 1000) rate.low = 0;  // Very few runs give limits such as 1e-65.
  rate.high =
      gamma_quantile(events + largest_burst, variance + largest_burst * largest_burst, 1 - kTail) /
      exposure;
  return rate;
}

void Durations::add(history::Nanos duration, Bucket counts) {
  history::Nanos unit = 1;
  while (duration / unit >= 1000) unit *= 10;
  Bucket& bucket = buckets[(duration + unit / 2) / unit * unit];
  bucket.ended += counts.ended;
  bucket.censored += counts.censored;
}

void Durations::add(const Durations& other) {
  for (const auto& [duration, counts] : other.buckets) add(duration, counts);
}

std::uint64_t Durations::count() const {
  std::uint64_t total = 0;
  for (const auto& [duration, counts] : buckets) total += counts.ended + counts.censored;
  return total;
}

std::optional<Durations::Percentile> Durations::percentile(double fraction) const {
  HOLDFAST_CHECK(fraction > 0 && fraction <= 1);
  if (buckets.empty()) return std::nullopt;

  constexpr double kRoundingError = 1e-12;
  std::uint64_t remaining = count();
  double longer = 1;  // The estimated fraction of durations above the current bucket.
  for (const auto& [duration, counts] : buckets) {
    longer *= 1 - static_cast<double>(counts.ended) / static_cast<double>(remaining);
    if (1 - longer + kRoundingError >= fraction) return Percentile{duration, false};
    remaining -= counts.ended + counts.censored;
  }

  // Too many durations were cut off, so the longest one is only a lower bound.
  return Percentile{buckets.rbegin()->first, true};
}

}  // namespace holdfast::sweep
