// Generates trials by swarm testing: each enables a random subset of the fault generators, in
// widely varying numbers. This reaches combinations that a uniform mix would mask.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "scenarios/src/commands/explore/subject.h"

namespace holdfast::explore {

// Restricts the faults of a trial.
struct FaultFilter {
  std::set<std::string, std::less<>> kinds = {};  // Names such as "pause". Empty allows all.
  std::size_t max_faults = 50;

  // `members` are the JSON members of a fault, starting with its kind.
  bool allows(std::string_view members) const {
    return kinds.empty() || kinds.contains(members.substr(1, members.find('"', 1) - 1));
  }
};

// Returns trial number `index` of the sequence that `seed` selects.
std::string random_trial(const Subject& subject, const FaultFilter& filter, std::uint64_t seed,
                         std::uint64_t index);

// Returns true if the generator finds any fault for the subject that passes the filter.
bool has_random_faults(const Subject& subject, const FaultFilter& filter);

}  // namespace holdfast::explore
