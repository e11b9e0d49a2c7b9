#include "reports/text/plain_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace holdfast::report {
namespace {

using history::Nanos;

// Formats value / unit with up to `digits` decimals, using only integer arithmetic.
std::string trimmed(Nanos value, Nanos unit, int digits, std::string_view suffix) {
  Nanos step = unit;
  for (int i = 0; i < digits; ++i) step /= 10;
  const Nanos rounded = (value + step / 2) / step * step;
  std::string text = fmt::format("{}.{:0{}}", rounded / unit, rounded % unit / step, digits);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return fmt::format("{} {}", text, suffix);
}

// Formats a time with `digits` decimals, rounding halves away from zero. Unsigned arithmetic
// prevents overflow, because "never" is the largest time.
std::string decimal_seconds(Nanos at, std::uint64_t step, int digits) {
  const auto bits = static_cast<std::uint64_t>(at);
  const std::uint64_t steps = ((at < 0 ? 0 - bits : bits) + step / 2) / step;
  const std::uint64_t second = 1'000'000'000 / step;
  return fmt::format("{}{}.{:0{}}", at < 0 && steps > 0 ? "-" : "", steps / second, steps % second,
                     digits);
}

}  // namespace

std::string seconds(Nanos at) { return decimal_seconds(at, 1'000'000, 3) + " s"; }

std::string exact_seconds(Nanos at) { return decimal_seconds(at, 1'000, 6); }

std::string span(Nanos length) {
  if (length < 0) return "-" + span(-std::max(length, -INT64_MAX));
  if (length < 1'000) return fmt::format("{} ns", length);
  if (length < 999'500) return trimmed(length, 1'000, length < 99'950 ? 1 : 0, "us");
  if (length < 999'500'000) return trimmed(length, 1'000'000, length < 99'950'000 ? 1 : 0, "ms");
  return trimmed(length, 1'000'000'000, 3, "s");
}

std::string grouped(std::uint64_t count) {
  std::string digits = fmt::format("{}", count);
  for (std::size_t at = digits.size(); at > 3; at -= 3) digits.insert(at - 3, ",");
  return digits;
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", grouped(count), noun, count == 1 ? "" : "s");
}

std::string rate(std::int64_t ppm) {
  const std::int64_t size = ppm < 0 ? -ppm : ppm;
  constexpr std::int64_t kPercent = 10'000;
  if (ppm % 1000 != 0 && size < kPercent) return fmt::format("{:+} ppm", ppm);
  return fmt::format("{}{}", ppm < 0 ? "-" : "+", trimmed(size, kPercent, 3, "%"));
}

std::string listed(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return text;
}

std::string capitalized(std::string_view words) {
  std::string text(words);
  if (!text.empty() && text[0] >= 'a' && text[0] <= 'z') text[0] = static_cast<char>(text[0] - 32);
  return text;
}

}  // namespace holdfast::report
