// Parses and formats the durations and numbers in scenario files and options.
#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include <holdfast/time.h>

namespace holdfast::model {

// The upper limit for a duration in a file. It keeps sums of durations from overflowing.
inline constexpr Duration kMaxDuration = std::chrono::hours(366 * 24);

// Returns nullopt unless all of `text` is a decimal number in the range of `Integer`.
template <class Integer>
std::optional<Integer> parse_number(std::string_view text) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

// Parses a duration such as "250ms", "1.5s" or "-3s". The units are ns, us, ms, s, m, h and d.
// Returns nullopt if the text is malformed, finer than 1 ns or longer than kMaxDuration.
std::optional<Duration> parse_duration(std::string_view text);

// Converts a multiple of the TTL, such as "1.5ttl", to a duration such as "15s", rounded to 1 us.
// Returns any other text as it is, and all text if `ttl` is zero.
std::string resolve_ttl(const std::string& text, Duration ttl);

// Returns true if `text`, which parse_duration() rejected, is well-formed but too long.
bool is_too_long(std::string_view text);

inline constexpr std::string_view kDurationSyntax =
    "a number and a unit without a space, as in 10s, 250ms, 200us, 1.5s or 2m";

// Formats a duration for display ("1.5 s"), in the largest unit up to seconds that is exact with
// three decimals.
std::string display_duration(Duration duration);

// Formats a duration as parse_duration() accepts it ("1.5s").
std::string duration_literal(Duration duration);

}  // namespace holdfast::model
