// A parser for Lua 5.1 patterns. Patterns have no alternation, so the result is a flat sequence.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace holdfast::sim::redis {

struct PatternPart {
  enum class Kind : std::uint8_t {
    character,         // Matches one of `characters`, with the quantifier `repeat`.
    open,              // Opens capture `number`.
    position_capture,  // ()
    close,
    back_reference,  // %1 to %9
    balanced,        // %bxy
    frontier,        // %f[set]
    end_anchor,      // $
    invalid          // Lua raises an error when it reaches this part.
  };
  Kind kind = Kind::character;
  char repeat = 0;  // The quantifier (*, +, - or ?), or 0 for none.
  char from = 0;    // `from` and `to` are the delimiters of %b.
  char to = 0;
  std::size_t number = 0;
  std::bitset<256> characters = {};

  bool has(char character) const { return characters[static_cast<unsigned char>(character)]; }
};

inline constexpr std::size_t kMaxCaptures = 32;

// Parses up to the end or the first invalid part. The caller must remove a leading '^' anchor.
std::vector<PatternPart> read_pattern(std::string_view pattern);

}  // namespace holdfast::sim::redis
