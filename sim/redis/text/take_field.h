// Splits text into fields without allocating.
#pragma once

#include <algorithm>
#include <string_view>

namespace holdfast::sim::redis {

// Removes the first field and its separator from `text`, and returns that field.
inline std::string_view take_field(std::string_view& text, std::string_view separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(field.size() + separator.size(), text.size()));
  return field;
}

}  // namespace holdfast::sim::redis
