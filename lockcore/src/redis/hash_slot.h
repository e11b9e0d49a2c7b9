// Maps keys to the 16384 hash slots of Redis Cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast {

using HashSlot = std::uint16_t;
inline constexpr std::size_t kHashSlots = 16384;

// Returns the slot of `key`, from the CRC16 of its hash tag or, without a tag, of the whole key.
HashSlot slot_of(std::string_view key);

// Returns a name in the slot of `key` that starts with `key` and `suffix`, so that an ACL prefix
// that allows the key also allows the name. `suffix` must not contain braces.
//
//   {user}:x  ->  {user}:x:fence        The key has a hash tag.
//   lock:x    ->  lock:x:fence{lock:x}  The key becomes the hash tag.
//
// A key with stray braces cannot be a hash tag. It gets a few characters that restore its CRC.
std::string name_in_same_slot(std::string_view key, std::string_view suffix);

}  // namespace holdfast
