#include "sim/redis/text/float_text.h"

#include <array>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace holdfast::sim::redis {

namespace {

template <class Number>
std::optional<Number> parse(std::string_view text, Number (*read)(const char*, char**)) {
  if (text.empty() || (text.front() >= '\t' && text.front() <= '\r') || text.front() == ' ') {
    return std::nullopt;
  }
  const std::string copy(text);
  char* end = nullptr;
  errno = 0;
  const Number value = read(copy.c_str(), &end);
  if (end != copy.c_str() + copy.size() || std::isnan(value)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(value) || std::fpclassify(value) == FP_ZERO)) {
    return std::nullopt;
  }
  return value;
}

// Lays out the shortest digits of a positive, finite number like fpconv_dtoa() in Redis, from which
// the thresholds for an exponent come.
std::string shortest_text(double number) {
  std::array<char, 40> buffer{};
  std::to_chars(buffer.data(), &buffer.back(), number, std::chars_format::scientific);
  const std::string scientific(buffer.data());
  const std::string mantissa = scientific.substr(0, scientific.find('e'));
  const int exponent = std::stoi(scientific.substr(mantissa.size() + 1));
  std::string digits = mantissa;
  std::erase(digits, '.');

  const int decimals = static_cast<int>(digits.size()) - 1 - exponent;
  if (decimals <= 0 && decimals > -8) {
    return digits.append(static_cast<std::size_t>(-decimals), '0');
  }
  if (decimals > 0 && (decimals < 7 || std::abs(exponent) < 4)) {
    if (exponent < 0) digits.insert(0, static_cast<std::size_t>(-exponent), '0');
    return digits.insert(digits.size() - static_cast<std::size_t>(decimals), ".");
  }
  return mantissa + (exponent < 0 ? "e" : "e+") + std::to_string(exponent);
}

}  // namespace

bool is_small_integer(double number) {
  return std::abs(number) <= 0x1p62 && number == std::trunc(number);
}

std::optional<double> parse_double(std::string_view text) { return parse(text, &std::strtod); }

std::optional<double> parse_score_bound(std::string_view text) {
  const std::string copy(text);
  char* end = nullptr;
  const double value = std::strtod(copy.c_str(), &end);
  if (*end != '\0' || std::isnan(value)) return std::nullopt;
  return value;
}

std::optional<long double> parse_long_double(std::string_view text) {
  return parse(text, &std::strtold);
}

std::string format_score(double score, bool shortest) {
  if (shortest && std::isfinite(score) && score != 0) {
    if (is_small_integer(score)) return std::to_string(static_cast<std::int64_t>(score));
    return (score < 0 ? "-" : "") + shortest_text(std::abs(score));
  }
  std::array<char, 40> text{};
  std::snprintf(text.data(), text.size(), "%.17g", score);
  return text.data();
}

std::string format_long_double(long double value) {
  const int size = std::snprintf(nullptr, 0, "%.17Lf", value);
  std::string text(static_cast<std::size_t>(size) + 1, '\0');
  std::snprintf(text.data(), text.size(), "%.17Lf", value);
  text.pop_back();
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace holdfast::sim::redis
