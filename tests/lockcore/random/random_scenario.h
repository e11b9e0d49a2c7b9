// Chooses random servers and lock options. The clients and faults come from `holdfast test`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "scenarios/src/plan/random_faults.h"

namespace holdfast::random {

// Returns the scenario file for `seed`. If `protocol` is set, clients use that protocol file
// instead of the lock core. Tests use this as a negative control.
std::string random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol,
                            const plan::FaultFilter& filter = {});

}  // namespace holdfast::random
