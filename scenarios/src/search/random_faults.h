// Generates trials by swarm testing: each enables a random subset of the fault generators, in
// widely varying numbers. This reaches combinations that a uniform mix would mask.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/search/subject.h"

namespace holdfast::search {

// Restricts the faults of a trial.
struct FaultFilter {
  std::set<std::string, std::less<>> kinds = {};  // Names such as "pause". Empty allows all.
  std::size_t max_faults = 50;
  bool only_for_bugs = false;  // Omits the trials of an application that can only show a weakness.

  bool allows(const model::FaultSpec& fault) const {
    return kinds.empty() || kinds.contains(kind_of(fault).name());
  }
  // A planned trial counts as one fault, even if that hits several servers.
  bool allows_all(const std::vector<model::FaultSpec>& faults) const {
    return std::ranges::all_of(faults,
                               [this](const auto& one) { return max_faults > 0 && allows(one); });
  }
};

// Returns trial number `index` of the sequence that `seed` selects.
Trial random_trial(const Subject& subject, const FaultFilter& filter, std::uint64_t seed,
                   std::uint64_t index);

// Returns true if the generator finds any fault for the subject that passes the filter.
bool has_random_faults(const Subject& subject, const FaultFilter& filter);

}  // namespace holdfast::search
