// Parses the "name:value" lines of an INFO reply.
#pragma once

#include <optional>
#include <string_view>

#include <holdfast/time.h>

namespace holdfast {

// Returns the value of the field `name`, or nullopt if it is missing.
std::optional<std::string_view> info_field(std::string_view text, std::string_view name);
// Parses a field in seconds ("12.345678"), truncated to nanoseconds. Returns nullopt if it is
// missing, malformed, negative or above 100 years.
std::optional<Duration> info_seconds(std::string_view text, std::string_view name);

}  // namespace holdfast
