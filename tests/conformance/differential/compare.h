// Runs a sequence on two targets, compares the replies, and shrinks sequences that differ.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "tests/conformance/differential/target.h"

namespace holdfast::conformance {

// Whether the hits, misses and changes in INFO must also be equal.
enum class Counters : std::uint8_t { compared, ignored };

struct Difference {
  std::size_t step = 0;  // Index of the step after which the replies differed.
  int connection = 0;
  std::string first;  // The replies of the first target.
  std::string second;
};

// Returns the first difference, if any. `first` must be simulated, because its replies determine
// how many to wait for from `second`.
std::optional<Difference> compare(const Sequence& sequence, Target& first, Target& second,
                                  Counters counters = Counters::compared);

// Removes steps from a sequence for as long as it still shows a difference.
Sequence shrink(Sequence sequence, Target& first, Target& second,
                Counters counters = Counters::compared);

}  // namespace holdfast::conformance
