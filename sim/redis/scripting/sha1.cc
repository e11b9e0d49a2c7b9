#include "sim/redis/scripting/sha1.h"

#include <sha1.h>

namespace holdfast::sim::redis {

Sha1Digest sha1(std::string_view bytes) {
  SHA1_CTX context;
  SHA1Init(&context);
  SHA1Update(&context, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  Sha1Digest digest{};
  SHA1Final(digest.data(), &context);
  return digest;
}

std::string hex_of(const Sha1Digest& digest) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  hex.reserve(40);
  for (const std::uint8_t byte : digest) {
    hex.push_back(kDigits[byte >> 4]);
    hex.push_back(kDigits[byte & 15]);
  }
  return hex;
}

std::string sha1_hex(std::string_view bytes) { return hex_of(sha1(bytes)); }

}  // namespace holdfast::sim::redis
