// Parses and formats integers like Redis. Parsing is strict: it rejects "+5", " 5", "05" and "1.5".
#pragma once

#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::sim::redis {

inline std::optional<std::int64_t> parse_integer(std::string_view text) {
  if (text.starts_with("-0") || (text.starts_with('0') && text.size() > 1)) return std::nullopt;
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

// Formats an integer without allocating. The view is valid for the lifetime of this object.
class IntegerText {
 public:
  explicit IntegerText(std::int64_t value) {
    end_ = std::to_chars(digits_.data(), digits_.data() + digits_.size(), value).ptr;
  }
  IntegerText(const IntegerText&) = delete;
  IntegerText& operator=(const IntegerText&) = delete;
  std::string_view view() const { return {digits_.data(), end_}; }

 private:
  std::array<char, 24> digits_;
  char* end_ = nullptr;
};

}  // namespace holdfast::sim::redis
