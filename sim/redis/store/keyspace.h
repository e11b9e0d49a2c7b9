// The keys of one database, in insertion order. Dataset adds expiry and notifications.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/redis/store/name_index.h"
#include "sim/redis/store/value.h"

namespace holdfast::sim::redis {

inline constexpr std::int64_t kNoDeadline = -1;

struct Entry {
  std::string name;
  std::uint64_t hash = 0;
  std::uint64_t sequence = 0;       // Increases in insertion order. SCAN uses it as its cursor.
  std::int64_t last_access_ms = 0;  // Wall time of the last access, for LRU eviction.
  Value value;                      // Has the type `none` if the key does not exist.
  std::int64_t deadline_ms = kNoDeadline;  // The key expires after this Unix time.
  std::uint32_t changed_by = 0;            // Sequence number of the last modifying command.
  std::uint16_t watch = 0;                 // The observer's id for the key, or 0 if unobserved.
  bool expiry_reported = false;            // The observer was notified of the expiry.
  std::uint8_t database = 0;

  bool present() const { return value.type != ValueType::none; }
  // These functions return Unix milliseconds or kNoDeadline.
  std::int64_t field_deadline_ms(std::string_view field) const {
    const double* deadline = value.field_deadlines.score(field);
    return deadline == nullptr ? kNoDeadline : static_cast<std::int64_t>(*deadline);
  }
  // Returns the time after which the key is gone, by its own TTL or by those of all its fields.
  std::int64_t end_ms() const {
    const std::size_t count = value.field_deadlines.size();
    return count == 0 || count < value.fields.size() ? deadline_ms : deadline_with_field(count - 1);
  }
  // Returns the time after which the key or one of its fields expires.
  std::int64_t next_deadline_ms() const {
    return value.field_deadlines.size() == 0 ? deadline_ms : deadline_with_field(0);
  }
  // Returns the earlier of the key's deadline and the field deadline that has this rank.
  std::int64_t deadline_with_field(std::size_t rank) const {
    const auto field_ms = static_cast<std::int64_t>(value.field_deadlines[rank].value);
    return deadline_ms != kNoDeadline && deadline_ms <= field_ms ? deadline_ms : field_ms;
  }
};

// Entries stay valid until clear() or compact_if_needed(). A deleted key keeps its entry, so that
// acquiring the same lock again does not allocate.
class Keyspace {
 public:
  Keyspace() = default;
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  Entry* find(std::string_view name);
  const Entry* find(std::string_view name) const;
  Entry& intern(std::string_view name, bool& is_new);

  std::size_t size() const { return used_; }  // Includes the entries of deleted keys.
  Entry& operator[](std::size_t index) { return *entries_[index]; }
  const Entry& operator[](std::size_t index) const { return *entries_[index]; }
  std::size_t present() const;
  // Calls visit(entry) for every existing key, in insertion order.
  template <class Visitor>
  void each(Visitor visit) {
    for (std::size_t i = 0; i < used_; ++i) {
      if (entries_[i]->present()) visit(*entries_[i]);
    }
  }
  template <class Visitor>
  void each(Visitor visit) const {
    for (std::size_t i = 0; i < used_; ++i) {
      if (entries_[i]->present()) visit(std::as_const(*entries_[i]));
    }
  }

  void set_database(int index) { database_ = static_cast<std::uint8_t>(index); }
  void clear();
  // Drops the entries of deleted keys once the table has grown enough. Invalidates indexes.
  void compact_if_needed() {
    if (used_ >= compact_at_) compact();
  }
  void copy_from(const Keyspace& other);  // Copies only names, values and deadlines.

 private:
  static constexpr std::size_t kMinCompactionSize = 256;

  const Entry* find(std::string_view name, std::uint64_t hash) const;
  void compact();

  std::vector<std::unique_ptr<Entry>> entries_;  // Entries from used_ on are kept for reuse.
  std::size_t used_ = 0;
  std::uint8_t database_ = 0;
  std::size_t compact_at_ = kMinCompactionSize;
  std::uint64_t last_sequence_ = 0;
  NameIndex index_;
};

}  // namespace holdfast::sim::redis
