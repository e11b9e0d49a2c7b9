// Generates random Lua scripts with calls, branches, type conversions and errors.
#pragma once

#include <cstdint>
#include <string>

#include <holdfast/redis_client.h>

#include "sim/core/random.h"

namespace holdfast::conformance {

// Returns an EVAL or EVAL_RO of a random script, with random keys and arguments.
Command random_script(sim::Random& random);

}  // namespace holdfast::conformance
