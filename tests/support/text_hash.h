// A portable hash, for testing that generated text is identical on every compiler.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast {

// Returns the FNV-1a hash of `text`. Pass an earlier result as `sum` to hash several strings.
constexpr std::uint64_t text_hash(std::string_view text,
                                  std::uint64_t sum = 0xcbf2'9ce4'8422'2325U) {
  for (const char letter : text) {
    sum = (sum ^ static_cast<unsigned char>(letter)) * 0x100'0000'01b3U;
  }
  return sum;
}

}  // namespace holdfast
