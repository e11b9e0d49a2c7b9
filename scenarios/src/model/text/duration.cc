#include "scenarios/src/model/text/duration.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>

namespace holdfast::model {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t nanos;
};
constexpr std::array<Unit, 7> kUnits{{{"d", 86'400'000'000'000},
                                      {"h", 3'600'000'000'000},
                                      {"m", 60'000'000'000},
                                      {"s", 1'000'000'000},
                                      {"ms", 1'000'000},
                                      {"us", 1'000},
                                      {"ns", 1}}};

// Removes the leading digits from `text` and returns them.
std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

// Formats a duration in the largest unit that shows it exactly with at most three decimals.
std::string with_unit(Duration duration, std::string_view gap) {
  if (duration == Duration::zero()) return fmt::format("0{}s", gap);
  if (duration < Duration::zero()) return '-' + with_unit(-duration, gap);

  // Start at seconds, because reports use no larger unit.
  const std::int64_t nanos = duration.count();
  auto unit = std::ranges::find(kUnits, "s", &Unit::name);
  while (unit->nanos > 1 && (nanos < unit->nanos || nanos % (unit->nanos / 1000) != 0)) ++unit;

  std::string decimals = fmt::format(".{:03}", nanos % unit->nanos * 1000 / unit->nanos);
  decimals.erase(decimals.find_last_not_of(".0") + 1);
  return fmt::format("{}{}{}{}", nanos / unit->nanos, decimals, gap, unit->name);
}

// Returns the absolute value of a duration. The result is inexact above kMaxDuration.
std::optional<Duration> parse_magnitude(std::string_view text) {
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);

  // Split the text into digits, decimals and unit.
  const std::string_view whole = take_digits(text);
  std::string_view decimals;
  if (!whole.empty() && text.starts_with('.')) {
    text.remove_prefix(1);
    decimals = take_digits(text);
    if (decimals.empty()) return std::nullopt;
  }
  const auto unit = std::ranges::find(kUnits, text, &Unit::name);
  if (whole.empty() || unit == kUnits.end()) return std::nullopt;

  const auto units = parse_number<std::int64_t>(whole);
  if (!units || *units > kMaxDuration.count() / unit->nanos) return Duration::max();
  std::int64_t nanos = *units * unit->nanos;
  std::int64_t place = unit->nanos;
  for (const char digit : decimals) {
    // Reject digits that are finer than one nanosecond.
    if (place % 10 != 0) return std::nullopt;
    place /= 10;
    nanos += (digit - '0') * place;
  }
  return Duration(nanos);
}

}  // namespace

std::optional<Duration> parse_duration(std::string_view text) {
  const auto length = parse_magnitude(text);
  if (!length || *length > kMaxDuration) return std::nullopt;
  return text.starts_with('-') ? -*length : *length;
}

std::string resolve_ttl(const std::string& text, Duration ttl) {
  if (!text.ends_with("ttl") || ttl <= Duration::zero()) return text;
  const std::string number = text.substr(0, text.size() - 3);
  const auto as_seconds = parse_duration(number + "s");
  if (!as_seconds || number.back() > '9') return text;

  // The limit avoids an overflow, and is still too long for parse_duration().
  const double limit = 2 * std::chrono::duration<double>(kMaxDuration) / ttl;
  const double factor =
      std::clamp(std::chrono::duration<double>(*as_seconds).count(), -limit, limit);
  return duration_literal(std::chrono::round<std::chrono::microseconds>(factor * ttl));
}

bool is_too_long(std::string_view text) { return parse_magnitude(text) > kMaxDuration; }

std::string display_duration(Duration duration) { return with_unit(duration, " "); }

std::string duration_literal(Duration duration) { return with_unit(duration, ""); }

}  // namespace holdfast::model
