// text_sum: one number for texts that must come out alike on every compiler (FNV-1a).
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast {

// Goes on from `sum`, so that many texts have one.
constexpr std::uint64_t text_sum(std::string_view text,
                                 std::uint64_t sum = 0xcbf2'9ce4'8422'2325U) {
  for (const char letter : text) {
    sum = (sum ^ static_cast<unsigned char>(letter)) * 0x100'0000'01b3U;
  }
  return sum;
}

}  // namespace holdfast
