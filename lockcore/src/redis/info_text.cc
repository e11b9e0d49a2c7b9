#include "lockcore/src/redis/info_text.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace holdfast {

namespace {

// Finds `name` in a list of pairs, each of which has `equals` in its middle and `end` after it.
std::optional<std::string_view> find_pair(std::string_view text, std::string_view name, char equals,
                                          char end) {
  while (!text.empty()) {
    std::string_view pair = text.substr(0, text.find(end));
    text.remove_prefix(std::min(pair.size() + 1, text.size()));
    if (pair.ends_with('\r')) pair.remove_suffix(1);
    if (pair.size() > name.size() && pair.starts_with(name) && pair[name.size()] == equals) {
      return pair.substr(name.size() + 1);
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string_view> info_field(std::string_view text, std::string_view name) {
  return find_pair(text, name, ':', '\n');
}

std::string_view info_part(std::string_view value, std::string_view name) {
  return find_pair(value, name, '=', ',').value_or("");
}

std::optional<Duration> info_seconds(std::string_view text, std::string_view name) {
  const auto value = info_field(text, name);
  if (!value) return std::nullopt;
  constexpr std::int64_t kMaxSeconds = 100LL * 365 * 24 * 3600;  // Prevents Duration overflow.
  const char* const begin = value->data();
  const char* const end = begin + value->size();
  std::int64_t seconds = -1;
  auto [stop, error] = std::from_chars(begin, end, seconds);
  if (error != std::errc() || seconds < 0 || seconds > kMaxSeconds) return std::nullopt;
  std::int64_t nanos = 0;
  if (stop != end && *stop == '.') {
    std::int64_t digit = std::nano::den / 10;
    for (++stop; stop != end && *stop >= '0' && *stop <= '9'; ++stop, digit /= 10) {
      nanos += digit * (*stop - '0');
    }
  }
  if (stop != end) return std::nullopt;
  return std::chrono::seconds(seconds) + Duration(nanos);
}

}  // namespace holdfast
