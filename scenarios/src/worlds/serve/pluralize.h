// Formats a count with its noun: "1 key", "2000 keys". Unlike report::counted(), it adds no
// thousands separators.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::serve {

inline std::string pluralize(std::uint64_t number, std::string_view noun) {
  return fmt::format("{} {}{}", number, noun, number == 1 ? "" : "s");
}

}  // namespace holdfast::serve
