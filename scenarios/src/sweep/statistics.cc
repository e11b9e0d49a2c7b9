#include "scenarios/src/sweep/statistics.h"

// Boost would prepare tables in long double before main(), which aborts under Valgrind.
#define BOOST_MATH_NO_LONG_DOUBLE_MATH_FUNCTIONS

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

// An estimated rate, its variance, and how much one more burst of events would add to it.
struct Moments {
  double mean = 0, variance = 0, burst = 0;
};

// Measures the variance between runs. It is never below that of independent events.
std::optional<Moments> moments_of(std::vector<EventCount>& runs) {
  std::sort(runs.begin(), runs.end());  // Floating-point sums depend on their order.
  double events = 0;
  double exposure = 0;
  for (const EventCount& run : runs) {
    events += run.events;
    exposure += run.exposure;
  }
  if (runs.size() < 2 || exposure <= 0) return std::nullopt;

  const double mean = events / exposure;
  double squares = 0;
  double largest_burst = 1;
  for (const EventCount& run : runs) {
    const double excess = run.events - mean * run.exposure;
    squares += excess * excess;
    largest_burst = std::max(largest_burst, excess);
  }

  // Student's t widens the interval, because the variance is itself an estimate.
  const auto count = static_cast<double>(runs.size());
  const double widening =
      quantile(boost::math::students_t(count - 1), kTail) / quantile(boost::math::normal(), kTail);
  const double variance = std::max(events, squares * count / (count - 1) * widening * widening);
  return Moments{mean, variance / exposure / exposure, largest_burst / exposure};
}

}  // namespace

std::optional<Rate> estimate_rate(std::vector<EventCount> runs) {
  return estimate_sum({std::move(runs)});
}

// Computes the gamma interval of Fay and Feuer (Statistics in Medicine 16, 1997). It reduces to the
// exact Poisson interval for one term with independent events.
std::optional<Rate> estimate_sum(std::vector<std::vector<EventCount>> terms) {
  if (terms.empty()) return std::nullopt;
  Moments sum;
  for (std::vector<EventCount>& runs : terms) {
    const auto term = moments_of(runs);
    if (!term) return std::nullopt;
    sum = {sum.mean + term->mean, sum.variance + term->variance, std::max(sum.burst, term->burst)};
  }

  // The upper limit allows for one more burst in any term, including a term without events.
  Rate rate{.estimate = sum.mean};
  if (sum.mean > 0) rate.low = gamma_quantile(sum.mean, sum.variance, kTail);
  if (rate.low < rate.estimate / 1000) rate.low = 0;  // Very few runs give limits such as 1e-65.
  rate.high = gamma_quantile(sum.mean + sum.burst, sum.variance + sum.burst * sum.burst, 1 - kTail);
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
