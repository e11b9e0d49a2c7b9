// Reads and writes single hash fields.
#pragma once

#include <string>
#include <string_view>

#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

// Sets a field and keeps its TTL. Returns true if the field is new.
bool set_field(Execution& run, Entry& hash, std::string_view name, std::string_view value);
// Returns null if the hash or the field is missing. Hides an expired field that a replica still
// has.
const std::string* field_of(const Execution& run, const Entry* hash, std::string_view name);

}  // namespace holdfast::sim::redis
