// Infers ownership from the commands alone: a string key, a hash field or a member of a collection
// belongs to the client that wrote it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/store/value.h"

namespace holdfast::worlds {

using Member = sim::redis::ValuePart;
using KeyContent = std::vector<Member>;  // Empty if the key does not exist.

inline bool is_string(const Member& member) { return member.name.empty(); }
// Returns true if `text` is an integer that is too short to be a time or a random token.
bool is_count(std::string_view text);
// Returns true if `text` contains a number with as many digits as a Unix time.
bool has_timestamp(std::string_view text);
// Returns true if the `length` bytes at `at` have no letter or digit on either side.
bool is_whole_word(std::string_view text, std::size_t at, std::size_t length);
// Returns the part of a member that names its owner. That is the value of a string or of a field
// such as "owner", and otherwise the name, whose value is a hold count or a score.
const std::string& identity_of(const Member& member);

// Tracks the owned members of one key on one server. It finds out what each command did to them.
// The user of this class decides who the owners are, and refers to each ownership by a number.
class KeyOwners {
 public:
  using Id = std::uint32_t;
  struct Owned {
    Id id = 0;
    Member member;
  };
  enum class Effect : std::uint8_t { kept, rewritten, removed };
  struct Change {
    Effect effect = Effect::kept;
    Id id = 0;
    Member before, after;  // `after` is empty if the member was removed.
  };
  struct Write {
    std::vector<Change> owned = {};  // One entry for each member that had an owner.
    // The members without an owner that the command added, longest identity first. Only the first
    // is likely to name a holder. The others are bookkeeping, such as "mode" in Redisson's
    // read-write lock. If no member had an owner, changed values other than counts are included.
    std::vector<Member> added = {};
  };

  // Applies the key's content after a command or a whole script. `stored` is false if the command
  // changed only the TTL. Storing a string rewrites it, even with an equal value. A rewritten
  // member keeps its id. Takes O(n log n) time for n members.
  Write write(KeyContent content, bool stored);
  // Gives a member of the current content an owner, or removes its owner.
  void assign(const Member& member, Id id);
  void disown(Id id);
  // Forgets the content, as after an expiry or a flush. Returns the members that had an owner.
  std::vector<Owned> clear();

  const std::vector<Owned>& owned() const { return owned_; }

 private:
  KeyContent content_;  // Sorted by name.
  std::vector<Owned> owned_;
};

}  // namespace holdfast::worlds
