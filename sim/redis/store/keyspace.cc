#include "sim/redis/store/keyspace.h"

#include <algorithm>

namespace holdfast::sim::redis {

const Entry* Keyspace::find(std::string_view name, std::uint64_t hash) const {
  const std::size_t found = index_.find(hash, used_, [&](std::size_t at) {
    return entries_[at]->hash == hash && entries_[at]->name == name;
  });
  return found == NameIndex::kNone ? nullptr : entries_[found].get();
}

const Entry* Keyspace::find(std::string_view name) const { return find(name, hash_of(name)); }

Entry* Keyspace::find(std::string_view name) {
  return const_cast<Entry*>(std::as_const(*this).find(name, hash_of(name)));
}

Entry& Keyspace::intern(std::string_view name, bool& is_new) {
  const std::uint64_t hash = hash_of(name);
  const Entry* const found = find(name, hash);
  is_new = found == nullptr;
  if (!is_new) return const_cast<Entry&>(*found);

  if (used_ == entries_.size()) entries_.push_back(std::make_unique<Entry>());
  Entry& entry = *entries_[used_++];
  entry.name.assign(name);
  entry.hash = hash;
  entry.value.clear();
  entry.deadline_ms = kNoDeadline;
  entry.changed_by = 0;
  entry.watch = 0;
  entry.expiry_reported = false;
  entry.database = database_;
  entry.sequence = ++last_sequence_;
  index_.add(used_, [this](std::size_t at) { return entries_[at]->hash; });
  return entry;
}

std::size_t Keyspace::present() const {
  std::size_t count = 0;
  for (std::size_t i = 0; i < used_; ++i) count += entries_[i]->present() ? 1 : 0;
  return count;
}

void Keyspace::clear() {
  used_ = 0;
  last_sequence_ = 0;
  compact_at_ = kMinCompactionSize;
}

void Keyspace::compact() {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < used_; ++i) {
    if (entries_[i]->present()) std::swap(entries_[kept++], entries_[i]);
  }
  used_ = kept;
  compact_at_ = std::max(kMinCompactionSize, 2 * kept);
  index_.rebuild(used_, [this](std::size_t at) { return entries_[at]->hash; });
}

void Keyspace::copy_from(const Keyspace& other) {
  clear();
  other.each([this](const Entry& source) {
    bool is_new = false;
    Entry& entry = intern(source.name, is_new);
    entry.value.copy_from(source.value);
    entry.deadline_ms = source.deadline_ms;
  });
}

}  // namespace holdfast::sim::redis
