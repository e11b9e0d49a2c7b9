// The names of event kinds in history files.
#pragma once

#include <array>
#include <string_view>
#include <utility>

#include "reports/history/event.h"

namespace holdfast::history {

inline constexpr auto kLastKind = Kind::data_restored;

// Returns the enumerator's name. GCC and clang both end the signature with "Kind::name]".
template <Kind kind>
constexpr auto enumerator_name() {
  std::string_view signature = __PRETTY_FUNCTION__;
  signature.remove_suffix(1);
  return signature.substr(signature.rfind(':') + 1);
}

inline constexpr auto kKindNames = []<std::size_t... kinds>(std::index_sequence<kinds...>) {
  return std::array{enumerator_name<static_cast<Kind>(kinds)>()...};
}(std::make_index_sequence<static_cast<std::size_t>(kLastKind) + 1>());
static_assert(kKindNames.back() == "data_restored");

inline std::string_view kind_name(Kind kind) {
  return kKindNames.at(static_cast<std::size_t>(kind));
}

}  // namespace holdfast::history
