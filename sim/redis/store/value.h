// A Redis value of any type. clear() keeps the allocated memory, because the simulator runs
// thousands of seeds per second on the same few keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/store/member_table.h"
#include "sim/redis/store/sorted_set.h"
#include "sim/redis/store/stream.h"
#include "sim/redis/store/string_list.h"

namespace holdfast::sim::redis {

enum class ValueType : std::uint8_t { none, string, hash, list, set, sorted_set, stream };
std::string_view type_name(ValueType type);  // Returns the name that TYPE replies with.

using FieldTable = MemberTable<std::string>;
using StringSet = MemberTable<bool>;  // The mapped value is unused.

// A part of a value: a hash field and its value, a member and its score, or an element of a set, an
// element of a list or the ID of a stream entry with an empty `value`. A string is a single member
// with an empty `name`.
struct ValuePart {
  std::string name, value;
  friend bool operator==(const ValuePart&, const ValuePart&) = default;
};

struct Value {
  ValueType type = ValueType::none;
  // True once a collection has outgrown its listpack or intset encoding. This affects the order of
  // members and whether a scan returns everything in one step.
  bool large = false;
  std::string text = {};
  StringList list = {};
  FieldTable fields = {};
  // The hash fields that have a TTL. A field expires after its score, in Unix milliseconds.
  SortedSet field_deadlines = {};
  StringSet set = {};
  SortedSet sorted = {};
  Stream stream = {};

  void clear() {
    type = ValueType::none;
    large = false;
    text.clear();
    list.clear();
    fields.clear();
    field_deadlines.clear();
    set.clear();
    sorted.clear();
    stream = {};
  }
  std::size_t elements() const;  // Returns the size of a collection, or 0 for a string.
  std::vector<ValuePart> members() const;
  void copy_from(const Value& other);
  bool equals(const Value& other) const;
};

// The configured limits of the listpack and intset encodings.
struct EncodingLimits {
  std::size_t hash_entries = 512;
  std::size_t hash_value = 64;
  std::size_t set_integers = 512;
  std::size_t sorted_set_entries = 128;
  std::size_t sorted_set_value = 64;
};

// Sets a field and keeps its TTL. Returns true if the field is new.
bool set_field(Value& hash, std::string_view name, std::string_view value,
               const EncodingLimits& limits);

// Adds a member to a set. Returns true if it is new.
bool add_member(Value& set, std::string_view member, const EncodingLimits& limits);
// Returns the members, in ascending order for an intset. The views last until the set changes.
std::vector<std::string_view> members_in_order(const Value& set);

}  // namespace holdfast::sim::redis
