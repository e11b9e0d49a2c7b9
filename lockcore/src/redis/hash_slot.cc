#include "lockcore/src/redis/hash_slot.h"

#include <algorithm>
#include <array>

namespace holdfast {

namespace {

constexpr std::array<std::uint16_t, 256> make_crc_table() {
  constexpr unsigned kPolynomial = 0x1021;
  std::array<std::uint16_t, 256> table{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    unsigned value = byte << 8;
    for (int bit = 0; bit < 8; ++bit) {
      value = (value & 0x8000U) != 0 ? (value << 1) ^ kPolynomial : value << 1;
    }
    table[byte] = static_cast<std::uint16_t>(value);
  }
  return table;
}
constexpr auto kCrcTable = make_crc_table();

std::string_view hashed_part(std::string_view key) {
  const std::size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  const std::size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

unsigned crc16(std::string_view bytes, unsigned crc = 0) {
  for (const char ch : bytes) {
    const auto byte = static_cast<unsigned char>(ch);
    crc = ((crc << 8) & 0xFFFFU) ^ kCrcTable[((crc >> 8) ^ byte) & 0xFFU];
  }
  return crc;
}

// Returns a number and two letters that give `prefix` the CRC of `key`. The CRC of a text depends
// only on the XOR of its last two bytes with the CRC of the rest, so two bytes can produce any CRC.
// About one number in a hundred makes both of them letters.
std::string crc_padding(std::string_view prefix, std::string_view key) {
  const std::size_t rest = key.size() - std::min<std::size_t>(key.size(), 2);
  unsigned last_two = 0;
  for (const char ch : key.substr(rest)) last_two = last_two << 8 | static_cast<unsigned char>(ch);
  const unsigned wanted = crc16(key.substr(0, rest)) ^ last_two;
  const unsigned prefix_crc = crc16(prefix);
  for (unsigned number = 0;; ++number) {
    const std::string digits = std::to_string(number);
    const unsigned bytes = crc16(digits, prefix_crc) ^ wanted;
    const std::string pair = {static_cast<char>(bytes >> 8), static_cast<char>(bytes & 0xFFU)};
    if (std::ranges::all_of(pair, [](char ch) { return ch >= 'a' && ch <= 'z'; })) {
      return digits + pair;
    }
  }
}

}  // namespace

HashSlot slot_of(std::string_view key) {
  return static_cast<HashSlot>(crc16(hashed_part(key)) % kHashSlots);
}

std::string name_in_same_slot(std::string_view key, std::string_view suffix) {
  std::string name;
  name.reserve(2 * key.size() + suffix.size() + 2);
  name.append(key).append(suffix);
  if (key.find('{') == key.npos && key.find('}') == key.npos) {
    name.append("{").append(key).append("}");
  } else if (hashed_part(key).size() == key.size()) {
    name += crc_padding(name, key);
  }
  return name;
}

}  // namespace holdfast
