// What Redis answers to INFO: lines of "name:value".
#pragma once

#include <optional>
#include <string_view>

#include <holdfast/time.h>

namespace holdfast {

// The value of the line `name`; nothing when there is none.
std::optional<std::string_view> info_field(std::string_view text, std::string_view name);
// The same of a value in seconds ("12.345678"); nothing either when it is none, below 0, or longer
// than a hundred years. Below a nanosecond nothing counts.
std::optional<Duration> info_seconds(std::string_view text, std::string_view name);

}  // namespace holdfast
