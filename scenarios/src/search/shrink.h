// Reduces a violating trial to a small one that is easy to read.
#pragma once

#include <stdexcept>
#include <string>

#include "scenarios/src/search/search.h"

namespace holdfast::search {

// A finding's violation occurs with one of the seeds from 1 to this.
inline constexpr std::uint64_t kSeedsPerFinding = 10;

// The example comes from a forged shard, or from a driver that is not deterministic.
struct NotReproducible : std::runtime_error {
  NotReproducible()
      : std::runtime_error("a violation did not occur again when its run was repeated") {}
};

// Removes faults, clients, steps and options, makes faults more ordinary and rounds numbers, while
// the example keeps its finding, or proves to have one with a worse label. Makes
// no further such attempt after `max_runs` simulations. Unless that is 0, it then ties the faults
// to commands (see anchors.h), and widens the margins of a bug (see margins.h). Throws
// NotReproducible if the example does not have its violation.
Example shrink(const Subject& subject, const Example& example, const ShouldStop& should_stop,
               std::uint64_t max_runs = UINT64_MAX);

}  // namespace holdfast::search
