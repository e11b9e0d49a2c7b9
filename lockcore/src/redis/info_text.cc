#include "lockcore/src/redis/info_text.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace holdfast {

std::optional<std::string_view> info_field(std::string_view text, std::string_view name) {
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.size() > name.size() && line.starts_with(name) && line[name.size()] == ':') {
      return line.substr(name.size() + 1);
    }
  }
  return std::nullopt;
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
