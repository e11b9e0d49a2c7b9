#include "scenarios/src/sweep/parameter.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::sweep {
namespace {

constexpr std::size_t kMaxValues = 100;

std::optional<std::int64_t> parse_amount(std::string_view text, bool is_duration) {
  if (!is_duration) return model::parse_number<std::int32_t>(text);
  const auto duration = model::parse_duration(text);
  return duration ? std::optional(duration->count()) : std::nullopt;
}

// Returns the first of 1, 2, 5, 10, 20, ... above `amount`.
std::int64_t next_round_number(std::int64_t amount) {
  for (std::int64_t power = 1;; power *= 10) {
    for (const int digit : {1, 2, 5}) {
      if (digit * power > amount) return digit * power;
    }
  }
}

// Appends the values of a range. Returns an error message, or an empty string.
std::string expand_range(std::string_view range, std::vector<std::string>& values) {
  const std::string_view first = range.substr(0, range.find(".."));
  const std::string_view rest = range.substr(first.size() + 2);
  const std::string_view last = rest.substr(0, rest.find(':'));
  const bool has_step = last != rest;

  // In FIRST..LAST:STEP, all three are durations if FIRST is one, and otherwise numbers.
  const bool is_duration = model::parse_duration(first).has_value();
  const auto from = parse_amount(first, is_duration);
  const auto to = parse_amount(last, is_duration);
  const auto step = has_step ? parse_amount(rest.substr(last.size() + 1), is_duration) : 1;
  if (!from || !to || !step) {
    return "a range needs only durations or only whole numbers, as in 1s..60s or 10..50:5";
  }
  if (*from >= *to) return fmt::format("the start ({}) must be below the end ({})", first, last);
  if (*step <= 0) return "the step must be above zero";
  if (*from <= 0 && !has_step) {
    return fmt::format("a range from {} needs a step; append :STEP", first);
  }

  // Stop after one value too many, which the caller reports.
  for (std::int64_t amount = *from; values.size() <= kMaxValues;) {
    values.push_back(is_duration ? model::duration_literal(Duration(amount))
                                 : std::to_string(amount));
    if (amount == *to) break;
    amount = std::min(*to, has_step ? amount + *step : next_round_number(amount));
  }
  return "";
}

}  // namespace

std::variant<Parameter, std::string> parse_parameter(std::string_view text) {
  if (!model::parse_override(text)) return "expected PATH=VALUES, as in lock.ttl=1s..60s";
  Parameter parameter{std::string(text.substr(0, text.find('='))), {}};

  // Each item between commas is a value or a range.
  for (std::size_t at = parameter.path.size() + 1; at <= text.size();) {
    const std::string_view item = text.substr(at, text.find(',', at) - at);
    at += item.size() + 1;
    if (item.empty()) return "a value is empty; remove the extra comma";
    if (item.find("..") == std::string_view::npos) {
      parameter.values.emplace_back(item);
    } else if (std::string error = expand_range(item, parameter.values); !error.empty()) {
      return error;
    }
  }

  if (parameter.values.size() > kMaxValues) {
    return fmt::format("more than {} values; use a larger step", kMaxValues);
  }
  return parameter;
}

}  // namespace holdfast::sweep
