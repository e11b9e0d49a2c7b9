// Runs the negative controls of a scenario in the simulator.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "scenarios/src/model/read/parse.h"

namespace holdfast::analysis {

// Parses the variant of `scenario` that `control` describes. Errors have the control's position.
model::ParseResult parse_control(const model::Scenario& scenario,
                                 const model::NegativeControl& control);

// Simulates each control from seed 1 until it has violated all of its checks, for at most
// `seeds` runs or until `stop` is set. Describes the first control that has not, or returns "". The
// controls must parse.
std::string uncaught_control(const model::Scenario& scenario, std::uint64_t seeds,
                             const std::atomic<bool>& stop);

}  // namespace holdfast::analysis
