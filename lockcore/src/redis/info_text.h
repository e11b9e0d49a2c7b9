// Parses the "name:value" lines of an INFO reply.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include <holdfast/time.h>

namespace holdfast {

// An uptime is the difference of two times in whole seconds, and so can be wrong by this much.
inline constexpr Duration kUptimeError = std::chrono::seconds(1);

// Parses the whole of `text` as a number.
template <class Number>
std::optional<Number> parse_number(std::string_view text) {
  Number value = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || stop != text.data() + text.size()) return std::nullopt;
  return value;
}

// Returns the value of the field `name`, or nullopt if it is missing.
std::optional<std::string_view> info_field(std::string_view text, std::string_view name);
inline std::optional<std::int64_t> info_number(std::string_view text, std::string_view name) {
  return parse_number<std::int64_t>(info_field(text, name).value_or(""));
}
// Returns the part `name` of a value such as "ip=10.0.0.2,port=6379", or "".
std::string_view info_part(std::string_view value, std::string_view name);
// Parses a field in seconds ("12.345678"), truncated to nanoseconds. Returns nullopt if it is
// missing, malformed, negative or above 100 years.
std::optional<Duration> info_seconds(std::string_view text, std::string_view name);

}  // namespace holdfast
