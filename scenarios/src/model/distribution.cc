// The results of std::log and std::exp differ between C libraries. This file uses only operations
// that IEEE 754 defines exactly, and is compiled without fused multiply-add.
#include "scenarios/src/model/distribution.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <numbers>

namespace holdfast::model {
namespace {

constexpr int kSeriesTerms = 18;  // Both series below then reach double precision.

double polynomial(double x, std::initializer_list<double> highest_first) {
  double sum = 0;
  for (const double coefficient : highest_first) sum = sum * x + coefficient;
  return sum;
}

// Sums the series of ln(m) = 2 atanh((m - 1) / (m + 1)) for the mantissa m.
double portable_log(double x) {
  int exponent = 0;
  const double mantissa = std::frexp(x, &exponent);
  const double t = (mantissa - 1) / (mantissa + 1);
  double sum = 0;
  for (int i = kSeriesTerms; i >= 0; --i) sum = sum * t * t + 1.0 / (2 * i + 1);
  return 2 * t * sum + exponent * std::numbers::ln2;
}

double portable_exp(double x) {
  const int exponent = static_cast<int>(x / std::numbers::ln2);
  const double rest = x - exponent * std::numbers::ln2;
  double sum = 1;
  for (int i = kSeriesTerms; i > 0; --i) sum = 1 + sum * rest / i;
  return std::ldexp(sum, exponent);
}

// Uses Acklam's approximation, whose relative error is below 1.2e-9.
double normal_quantile(double p) {
  if (p > 0.5) return -normal_quantile(1 - p);

  // The tail and the centre have separate approximations.
  if (p < 0.02425) {
    const double q = std::sqrt(-2 * portable_log(p));
    return polynomial(q, {-7.784894002430293e-03, -3.223964580411365e-01, -2.400758277161838,
                          -2.549732539343734, 4.374664141464968, 2.938163982698783}) /
           polynomial(q, {7.784695709041462e-03, 3.224671290700398e-01, 2.445134137142996,
                          3.754408661907416, 1});
  }

  const double q = p - 0.5;
  return q *
         polynomial(q * q, {-39.69683028665376, 220.9460984245205, -275.9285104469687,
                            138.3577518672690, -30.66479806614716, 2.506628277459239}) /
         polynomial(q * q, {-54.47609879822406, 161.5858368580409, -155.6989798598866,
                            66.80131188771972, -13.28068155288572, 1});
}

double nanos(Duration duration) { return static_cast<double>(duration.count()); }

}  // namespace

void Distribution::fit_lognormal(Percentile low, Percentile high) {
  const double z = normal_quantile(low.fraction);
  kind = Kind::lognormal;
  sigma = portable_log(nanos(high.value) / nanos(low.value)) / (normal_quantile(high.fraction) - z);
  values = {Duration(std::llround(nanos(low.value) * portable_exp(-sigma * z)))};
}

Duration Distribution::quantile(double p) const {
  double value = nanos(values.front());
  switch (kind) {
    case Kind::uniform:
      value += p * nanos(values.back() - values.front());
      break;
    case Kind::exponential:
      value *= -portable_log(1 - p);
      break;
    case Kind::lognormal:
      value *= portable_exp(sigma * normal_quantile(p));
      break;
    case Kind::samples:
      value = nanos(values[static_cast<std::size_t>(p * static_cast<double>(values.size()))]);
      break;
  }

  return Duration(std::llround(std::min(std::min(value, nanos(max)) * scale, nanos(kMaxDuration))));
}

Duration Distribution::draw(std::uint64_t bits) const {
  const double p = (static_cast<double>(bits >> 16) + 0.5) * 0x1p-48;
  if (p < tail_share) return quantile(1 - std::max(tail * p / tail_share, 0x1p-49));
  return quantile((p - tail_share) / (1 - tail_share) * (1 - tail));
}

std::string Distribution::describe() const {
  const auto text = [this](Duration value) {
    return display_duration(Duration(std::llround(nanos(std::min(value, max)) * scale)));
  };
  if (kind == Kind::exponential) return text(values.front()) + " on average";
  if (kind == Kind::lognormal) return "a median of " + text(values.front());
  return text(values.front()) + (values.size() > 1 ? " to " + text(values.back()) : "");
}

}  // namespace holdfast::model
