// Scales a scenario's durations to shorten live runs.
#pragma once

#include <optional>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Multiplies TTLs, waits, steps, fault times and clock offsets by `scale`. Does not scale rates or
// machine-dependent values: request_timeout, min_validity, drift_fixed and latencies. An "after" or
// "restart_after" of at most 100 ms is also unchanged.
Scenario scaled(const Scenario& scenario, double scale);

// Returns an error if the scenario cannot run live at this scale: request_timeout is unset, a TTL
// falls below 1 s, a step or fault falls below 100 ms, or $lease_s becomes fractional. The error
// points at the offending lock, step or fault.
std::optional<ParseError> validate_scale(const Scenario& scenario, double scale);

}  // namespace holdfast::model
