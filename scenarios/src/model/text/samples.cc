#include "scenarios/src/model/text/samples.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

using Nanos = std::chrono::duration<double, std::nano>;

// Parses numbers with units, which must get smaller from left to right.
std::optional<Nanos> sum_of_units(std::string_view text) {
  using namespace std::chrono_literals;
  struct SampleUnit {
    std::string_view name;
    Nanos length;
  };
  // "ms" precedes "m", which is its prefix. Unicode has a micro sign and a Greek mu.
  static constexpr auto kSampleUnits = std::to_array<SampleUnit>({{"ns", 1ns},
                                                                  {"us", 1us},
                                                                  {"\u00B5s", 1us},
                                                                  {"\u03BCs", 1us},
                                                                  {"ms", 1ms},
                                                                  {"s", 1s},
                                                                  {"m", 1min},
                                                                  {"h", 1h},
                                                                  {"d", 24h}});
  Nanos sum{}, previous = Nanos::max();
  do {
    double number = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
    if (error != std::errc() || number < 0) return std::nullopt;
    text = {end, text.end()};
    if (text.starts_with(' ')) text.remove_prefix(1);

    const auto* const unit = std::ranges::find_if(
        kSampleUnits, [&](const SampleUnit& one) { return text.starts_with(one.name); });
    if (unit == kSampleUnits.end() || unit->length >= previous) return std::nullopt;
    text.remove_prefix(unit->name.size());
    sum += number * unit->length;
    previous = unit->length;
  } while (!text.empty());
  return sum;
}

// Parses Python's timedelta, as in "1 day, 2:03:04.500000".
std::optional<Nanos> timedelta(std::string_view text) {
  static const RE2 form(R"((?:(\d+) days?, )?(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?))");
  std::string days, hours, minutes, seconds;
  if (!RE2::FullMatch({text.data(), text.size()}, form, &days, &hours, &minutes, &seconds)) {
    return std::nullopt;
  }
  return sum_of_units('0' + days + 'd' + hours + 'h' + minutes + 'm' + seconds + 's');
}

}  // namespace

std::optional<Duration> parse_sample(std::string_view text) {
  const auto length = text.find(':') == text.npos ? sum_of_units(text) : timedelta(text);
  if (!length || !std::isfinite(length->count()) || *length > kMaxDuration) return std::nullopt;
  return std::chrono::round<Duration>(*length);
}

}  // namespace holdfast::model
