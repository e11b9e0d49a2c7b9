#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/model/fault_kinds.h"

namespace holdfast::plan {

// Restricts the faults of a trial.
struct FaultFilter {
  std::set<std::string, std::less<>> kinds = {};  // Names such as "pause". Empty allows all.
  std::size_t max_faults = 50;
  bool only_for_bugs = false;  // Omits the trials of an application that can only show a weakness.

  bool removes_planned_trials() const { return !kinds.empty() || max_faults == 0; }

  bool allows(const model::FaultSpec& fault) const {
    return kinds.empty() || kinds.contains(kind_of(fault).name());
  }
  // Ignores the number of `faults`: a planned trial counts as one fault, even if it hits several
  // servers.
  bool allows_all(const std::vector<model::FaultSpec>& faults) const {
    return std::ranges::all_of(faults,
                               [this](const auto& one) { return max_faults > 0 && allows(one); });
  }
};

}  // namespace holdfast::plan
