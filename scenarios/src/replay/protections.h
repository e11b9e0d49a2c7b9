// Explains a run without a violation, by simulating it again with other settings.
#pragma once

#include <cstdint>
#include <string>

#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Returns a sentence for each protection without which the seed has harm, such as "Without the
// watchdog, this run has two holders." Each begins with a space. The seed must have no violation.
std::string what_saved_run(const model::Scenario& scenario, std::uint64_t seed);

}  // namespace holdfast::replay
