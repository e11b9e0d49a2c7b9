// Reduces a violating trial to a small one that is easy to read.
#pragma once

#include <string>

#include "scenarios/explore/search.h"

namespace holdfast::explore {

// A finding's violation occurs with one of the seeds from 1 to this.
inline constexpr std::uint64_t kSeedsPerFinding = 10;

struct Shrunk {
  std::string trial;
  Violation violation;
  bool complete = false;  // No single further simplification keeps the violation.
  std::uint64_t seed = kTrialSeed;
};

// Removes faults, clients, steps and options, and rounds numbers, while the violation remains. A
// bug keeps its mechanism. A design limit may need fewer failed assumptions, or prove to be a bug.
Shrunk shrink(const Subject& subject, const Example& example, const ShouldStop& should_stop);

}  // namespace holdfast::explore
