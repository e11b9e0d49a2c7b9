// ASCII case conversion and comparison, independent of the locale.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

inline char lower(char character) {
  return character >= 'A' && character <= 'Z' ? static_cast<char>(character - 'A' + 'a')
                                              : character;
}

// Compares two strings, ignoring the case of `text`. The second must already be in lower case.
inline bool equals_lowercase(std::string_view text, std::string_view lowercase) {
  if (text.size() != lowercase.size()) return false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != lowercase[i] && lower(text[i]) != lowercase[i]) return false;
  }
  return true;
}

inline bool equals_ignore_case(std::string_view left, std::string_view right) {
  return std::equal(left.begin(), left.end(), right.begin(), right.end(),
                    [](char one, char other) { return lower(one) == lower(other); });
}

inline std::string to_lower(std::string_view text) {
  std::string result(text);
  for (char& character : result) character = lower(character);
  return result;
}

inline std::string to_upper(std::string_view text) {
  std::string result(text);
  for (char& character : result) {
    if (character >= 'a' && character <= 'z') character = static_cast<char>(character - 'a' + 'A');
  }
  return result;
}

}  // namespace holdfast::sim::redis
