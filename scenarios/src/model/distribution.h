// Probability distributions of durations. A draw gives the same result on every platform.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/model/model.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {

struct Distribution {
  enum class Kind : std::uint8_t { uniform, exponential, lognormal, samples };
  Kind kind = Kind::samples;
  // By kind: the two bounds, the mean, the median, or the sorted samples.
  std::vector<Duration> values = {};
  double sigma = 0;             // The standard deviation of a log-normal duration's logarithm.
  Duration max = kMaxDuration;  // Longer draws are cut to this.
  double scale = 1;             // Multiplies each draw. Set by --scale.
  std::string json = {};        // The definition, as a scenario file accepts it.
  Origin origin = {};
  // Oversamples long durations, for `sweep`. If `tail` is positive, it is the fraction of the
  // distribution that counts as long, and draw() takes `tail_share` of its results from that part.
  double tail = 0, tail_share = 0;

  struct Percentile {
    double fraction = 0;
    Duration value{};
  };
  // Becomes the log-normal distribution with these two positive, increasing percentiles.
  void fit_lognormal(Percentile low, Percentile high);

  // Returns the duration below which the fraction `p` of draws lie, for 0 < p < 1.
  Duration quantile(double p) const;
  Duration median() const { return quantile(0.5); }
  // Converts 64 uniformly random bits to a duration.
  Duration draw(std::uint64_t bits) const;
  // Returns text such as "2 s", "1 s to 3 s" or "5 s on average".
  std::string describe() const;
};

}  // namespace holdfast::model
