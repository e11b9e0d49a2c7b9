// Estimates rates and percentiles from simulated runs. scenarios/docs/sweep.md states the methods.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "reports/history/event.h"

namespace holdfast::sweep {

// The events that one run counted, and the time or the acquisitions in which it counted them.
struct EventCount {
  double events = 0;
  double exposure = 0;
  auto operator<=>(const EventCount&) const = default;
};

// Events per unit of exposure, with a two-sided 95 % confidence interval.
struct Rate {
  double estimate = 0, low = 0, high = 0;

  bool overlaps(const Rate& other) const { return low <= other.high && other.low <= high; }
};

// Estimates a rate from independent runs. Events within a run may be correlated. The result does
// not depend on the order of `runs`. Returns nullopt for fewer than two runs or no exposure.
std::optional<Rate> estimate_rate(std::vector<EventCount> runs);

// Estimates the sum of independent rates, each from its own runs. Returns nullopt if there are no
// terms, or if estimate_rate() would for one of them.
std::optional<Rate> estimate_sum(std::vector<std::vector<EventCount>> terms);

// A histogram of durations, rounded to three significant digits.
struct Durations {
  struct Bucket {
    std::uint64_t ended = 0;
    std::uint64_t censored = 0;  // The observation stopped first, so the duration is a lower bound.
  };
  struct Percentile {
    history::Nanos value = 0;
    bool is_lower_bound = false;
  };
  std::map<history::Nanos, Bucket> buckets;

  void add(history::Nanos duration, Bucket counts = {1, 0});
  void add_censored(history::Nanos duration) { add(duration, {0, 1}); }
  void add(const Durations& other);
  std::uint64_t count() const;
  // Returns the Kaplan-Meier estimate for a `fraction` in (0, 1], or nullopt without durations.
  std::optional<Percentile> percentile(double fraction) const;
};

}  // namespace holdfast::sweep
