// Estimates the cost of a command that a script calls, excluding the fixed cost of redis.call. The
// unit is Lua instructions, of which 100,000 take one millisecond.
#pragma once

#include <cstdint>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

// Returns the cost of reading keys and values. Call it before the command, which may delete them.
std::int64_t cost_of(const Command& command, const Dataset& data);
// Returns the cost of building a reply and converting it to Lua.
std::int64_t cost_of(const Reply& reply);

}  // namespace holdfast::sim::redis
