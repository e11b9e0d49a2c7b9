// SHA-1 from libmd, for script ids and DEBUG DIGEST. Do not use it for security.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::sim::redis {

using Sha1Digest = std::array<std::uint8_t, 20>;
Sha1Digest sha1(std::string_view bytes);

// Returns 40 lower-case hexadecimal digits.
std::string hex_of(const Sha1Digest& digest);
std::string sha1_hex(std::string_view bytes);

}  // namespace holdfast::sim::redis
