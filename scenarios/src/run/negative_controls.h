// Runs the negative controls of a scenario in the simulator.
#pragma once

#include <string>

#include "scenarios/src/model/read/parse.h"

namespace holdfast::run {

// Parses the variant of `scenario` that `control` describes. Errors have the control's position.
model::ParseResult parse_control(const model::Scenario& scenario,
                                 const model::NegativeControl& control);

// Simulates each control from seed 1 until it has violated all of its checks, for at most
// the scenario's "seeds". Describes the first control that has not, or returns "". The controls
// must parse. Throws util::Stopped like engine::find_seed().
std::string uncaught_control(const model::Scenario& scenario);

}  // namespace holdfast::run
