// An insertion-ordered hash table for the fields of a hash and the members of a set or sorted set.
// clear() keeps the allocated memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/core/random.h"
#include "sim/redis/store/name_index.h"

namespace holdfast::sim::redis {

template <class T>
class MemberTable {
 public:
  struct Member {
    std::string name;
    T value{};
    std::uint64_t hash = 0;
    std::uint64_t sequence = 0;  // Increases in insertion order.
    bool occupied = false;       // False if the member was erased since the last compaction.
  };

  std::size_t size() const { return size_; }
  // Returns the first member at or after slot `at` and advances `at`. Returns null at the end.
  const Member* next(std::size_t& at) const {
    while (at < used_ && !members_[at].occupied) ++at;
    return at < used_ ? &members_[at++] : nullptr;
  }
  // Returns the number of slots, including erased ones. More than half are occupied.
  std::size_t slots() const { return used_; }
  const Member& operator[](std::size_t slot) const { return members_[slot]; }

  std::size_t slot_of(std::string_view name) const { return slot_of(name, hash_of(name)); }
  const T* find(std::string_view name) const {
    const std::size_t slot = slot_of(name);
    return slot == NameIndex::kNone ? nullptr : &members_[slot].value;
  }
  const Member& pick(Random& random) const {  // Returns a random member.
    HOLDFAST_CHECK(size_ > 0);
    std::size_t slot = 0;
    do {
      slot = random.below(used_);
    } while (!members_[slot].occupied);
    return members_[slot];
  }
  // Returns the slots of up to `count` distinct random members.
  std::vector<std::size_t> pick_slots(Random& random, std::size_t count) const;
  template <class Value>
  bool set(std::string_view name, const Value& value);  // Returns true if the name is new.
  bool erase(std::string_view name);                    // May move other members to new slots.
  void clear() {
    used_ = size_ = 0;
    last_sequence_ = 0;
  }
  void copy_from(const MemberTable& other) {
    clear();
    for (std::size_t at = 0; const Member* member = other.next(at);) {
      set(member->name, member->value);
    }
  }
  bool equals(const MemberTable& other) const {
    if (size_ != other.size_) return false;
    for (std::size_t at = 0; const Member* member = next(at);) {
      const T* value = other.find(member->name);
      if (value == nullptr || *value != member->value) return false;
    }
    return true;
  }

 private:
  std::size_t slot_of(std::string_view name, std::uint64_t hash) const {
    return index_.find(hash, used_, [&](std::size_t at) {
      return members_[at].hash == hash && members_[at].occupied && members_[at].name == name;
    });
  }
  void compact();

  std::vector<Member> members_;  // Elements from used_ on are kept for reuse.
  std::size_t used_ = 0;
  std::size_t size_ = 0;
  std::uint64_t last_sequence_ = 0;
  NameIndex index_;
};

template <class T>
std::vector<std::size_t> MemberTable<T>::pick_slots(Random& random, std::size_t count) const {
  std::vector<std::size_t> slots;
  slots.reserve(size_);
  for (std::size_t at = 0; next(at) != nullptr;) slots.push_back(at - 1);
  if (count >= slots.size()) return slots;
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(slots[i], slots[i + random.below(slots.size() - i)]);
  }
  slots.resize(count);
  return slots;
}

template <class T>
template <class Value>
bool MemberTable<T>::set(std::string_view name, const Value& value) {
  const std::uint64_t hash = hash_of(name);
  if (const std::size_t slot = slot_of(name, hash); slot != NameIndex::kNone) {
    members_[slot].value = value;
    return false;
  }
  if (used_ == members_.size()) members_.emplace_back();
  Member& member = members_[used_++];
  ++size_;
  member.name.assign(name);
  member.value = value;
  member.hash = hash;
  member.sequence = ++last_sequence_;
  member.occupied = true;
  index_.add(used_, [this](std::size_t at) { return members_[at].hash; });
  return true;
}

template <class T>
bool MemberTable<T>::erase(std::string_view name) {
  const std::size_t slot = slot_of(name);
  if (slot == NameIndex::kNone) return false;
  members_[slot].occupied = false;
  --size_;
  if (2 * size_ <= used_) compact();
  return true;
}

template <class T>
void MemberTable<T>::compact() {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < used_; ++i) {
    if (!members_[i].occupied) continue;
    if (kept != i) std::swap(members_[kept], members_[i]);
    ++kept;
  }
  used_ = kept;
  index_.rebuild(used_, [this](std::size_t at) { return members_[at].hash; });
}

}  // namespace holdfast::sim::redis
