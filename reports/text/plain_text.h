// Formats times, counts and lists as plain text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/event.h"

namespace holdfast::report {

// Formats a time, rounded to milliseconds: "12.400 s".
std::string seconds(history::Nanos at);
// Formats a time in seconds, rounded to microseconds and without a unit: "12.400216".
std::string exact_seconds(history::Nanos at);
// Formats a duration in a suitable unit: "9.7 s", "216 ms", "350 us".
std::string span(history::Nanos length);
// Formats a count with thousands separators: "1,000".
std::string grouped(std::uint64_t count);
// Formats a fencing token. One that is a time in microseconds has 16 digits, so they are grouped.
inline std::string token_number(std::int64_t token) {
  return token < 0 ? std::to_string(token) : grouped(static_cast<std::uint64_t>(token));
}
// Formats a count with its noun: "1 key", "2,000 keys".
std::string counted(std::uint64_t count, std::string_view noun);
// Formats a clock drift: "+25 %", "-500 ppm".
std::string rate(std::int64_t ppm);
// Joins names as in "n1, n2 and n3".
std::string listed(const std::vector<std::string>& names);
// Converts the first character to upper case if it is an ASCII letter.
std::string capitalized(std::string_view words);

}  // namespace holdfast::report
