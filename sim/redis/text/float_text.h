// Parses and formats floating-point numbers like Redis. Scores are doubles, and INCRBYFLOAT uses
// long doubles.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

// Parses all of `text`, accepting "inf" and hexadecimal. Returns nullopt for NaN or out of range.
std::optional<double> parse_double(std::string_view text);
// Parses a score range bound, leniently: it allows leading spaces, overflow and underflow, and
// treats an empty string as 0.
std::optional<double> parse_score_bound(std::string_view text);
std::optional<long double> parse_long_double(std::string_view text);

// Formats a score with up to 17 significant digits, or as "inf" or "-inf". `shortest` selects the
// format of Redis 7.2 and later: the fewest digits that read back as the same number.
std::string format_score(double score, bool shortest);

// Returns true for a whole number up to 2^62 in magnitude, which Redis treats as an integer.
bool is_small_integer(double number);

// Formats a finite number with up to 17 decimals, without an exponent or trailing zeros.
std::string format_long_double(long double value);

}  // namespace holdfast::sim::redis
