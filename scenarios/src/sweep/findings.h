// Puts the estimates of a sweep into words.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/sweep/sweep.h"

namespace holdfast::sweep {

struct Findings {
  double target = 1;    // In violations per day. This default applies without --target.
  bool is_met = false;  // The whole interval of some value is at or below the target.
  std::vector<std::string> verdicts;  // For each value: "met", "missed" or "open".
  std::string recommendation;         // Says which value to use. Is empty if `conclusion` is.
  std::string conclusion;             // Says which values meet the target. May be empty.
  // Each value's rate, method and causes, followed by what the rates assume.
  std::vector<std::string> details;
};

// `estimates` has one entry for each value of the sweep.
Findings state_findings(const Sweep& sweep, const std::vector<Estimate>& estimates);

// Returns text such as "3 times a day" or "once in 5 days" for a positive rate. An upper limit is
// rounded towards the higher rate.
std::string frequency_in_words(double per_day, bool is_upper_limit = false);

}  // namespace holdfast::sweep
