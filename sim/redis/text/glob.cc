#include "sim/redis/text/glob.h"

#include <algorithm>

namespace holdfast::sim::redis {

namespace {

// Consumes a [...] set from the pattern. Returns true if it contains `character`.
bool in_set(std::string_view& pattern, char character) {
  pattern.remove_prefix(1);
  const bool negated = !pattern.empty() && pattern.front() == '^';
  if (negated) pattern.remove_prefix(1);
  bool found = false;
  while (!pattern.empty() && pattern.front() != ']') {
    if (pattern.front() == '\\' && pattern.size() > 1) {
      found = found || pattern[1] == character;
      pattern.remove_prefix(2);
    } else if (pattern.size() > 2 && pattern[1] == '-') {
      const auto [first, last] = std::minmax(pattern[0], pattern[2]);
      found = found || (character >= first && character <= last);
      pattern.remove_prefix(3);
    } else {
      found = found || pattern.front() == character;
      pattern.remove_prefix(1);
    }
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return found != negated;
}

// Consumes a literal, a '?' or a set from the pattern. Returns true if it matches `character`.
bool match_character(std::string_view& pattern, char character) {
  if (pattern.front() == '[') return in_set(pattern, character);
  if (pattern.front() == '\\' && pattern.size() > 1) {
    pattern.remove_prefix(1);
  } else if (pattern.front() == '?') {
    character = '?';
  }
  const bool same = pattern.front() == character;
  pattern.remove_prefix(1);
  return same;
}

}  // namespace

bool matches_glob(std::string_view pattern, std::string_view text) {
  constexpr int kMaxStars = 1'000;  // The recursion limit of the matcher in Redis.
  std::string_view after_star;
  std::string_view star_text;
  int stars = 0;
  while (!text.empty()) {
    if (!pattern.empty() && pattern.front() == '*') {
      while (!pattern.empty() && pattern.front() == '*') pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      if (++stars > kMaxStars) return false;
      after_star = pattern;
      star_text = text;
      continue;
    }
    if (!pattern.empty() && match_character(pattern, text.front())) {
      text.remove_prefix(1);
      continue;
    }
    if (stars == 0) return false;
    star_text.remove_prefix(1);  // Backtrack: the last star consumes one more character.
    text = star_text;
    pattern = after_star;
  }
  while (!pattern.empty() && pattern.front() == '*') pattern.remove_prefix(1);
  return pattern.empty();
}

}  // namespace holdfast::sim::redis
