#include "sim/redis/server/memory.h"

#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

// The bytes that Redis 7.0.15 reports for an empty server and for each connection.
constexpr std::int64_t kServer = 870'000;
constexpr std::int64_t kClient = 22'272;
constexpr std::int64_t kKey = 56;      // A hash table entry and its object.
constexpr std::int64_t kElement = 48;  // One short element of a collection.

}  // namespace

std::int64_t size_of(const Entry& entry) {
  if (!entry.present()) return 0;
  const std::size_t text = entry.name.size() + entry.value.text.size();
  const auto elements = static_cast<std::int64_t>(entry.value.elements());
  const std::int64_t bytes = kKey + static_cast<std::int64_t>(text) + kElement * elements;
  return (bytes + 7) / 8 * 8;
}

Duration loading_time(const Databases& all) {
  constexpr std::int64_t kNanosPerByte = 14;
  std::int64_t bytes = 0;
  all.each([&bytes](const Entry& entry) { bytes += size_of(entry); });
  return Duration(bytes * kNanosPerByte);
}

void Memory::reset() {
  evicted_ = 0;
  limit_ = 0;
  exhausted_ = false;
  forget();
}

void Memory::set_limit(std::int64_t bytes) {
  limit_ = bytes;
  forget();
}

std::int64_t Memory::used() {
  if (!limited()) forget();  // Changes are tracked only while a limit is set.
  if (!counted_) count_all();
  return kServer + server_.sessions().open_count() * kClient + keys_;
}

void Memory::evict_if_needed() {
  if (!is_over_limit() || server_.config().text(Setting::maxmemory_policy) == "noeviction") return;
  while (is_over_limit()) {
    const Entry* entry = victim();
    if (entry == nullptr) return;
    const std::string name = entry->name;
    server_.evict(name, entry->database);
    ++evicted_;
  }
}

// Picks the key to evict. Unlike Redis, it scans all keys instead of sampling; LFU acts as LRU.
const Entry* Memory::victim() {
  const std::string_view policy = server_.config().text(Setting::maxmemory_policy);
  const bool any = policy.starts_with("allkeys");
  const bool nearest = policy.ends_with("ttl");
  const bool random = policy.ends_with("random");
  const Entry* best = nullptr;
  std::uint64_t seen = 0;
  server_.data().databases().each([&](const Entry& entry) {
    if (!any && entry.deadline_ms == kNoDeadline) return;
    ++seen;
    const bool better =
        best == nullptr || (random    ? server_.data().random().below(seen) == 0
                            : nearest ? entry.deadline_ms < best->deadline_ms
                                      : entry.last_access_ms < best->last_access_ms);
    if (better) best = &entry;
  });
  return best;
}

void Memory::count_all() {
  sizes_.clear();
  keys_ = 0;
  counted_ = true;
  server_.data().databases().each([this](const Entry& entry) { key_modified(entry); });
}

void Memory::key_modified(const Entry& entry) {
  if (!counted_) return;
  const KeyView key(entry.database, entry.name);
  const std::int64_t now = size_of(entry);
  auto it = sizes_.find(key);
  if (it != sizes_.end()) {
    keys_ += now - it->second;
    it->second = now;
    if (now == 0) sizes_.erase(it);
  } else if (now > 0) {
    keys_ += now;
    sizes_.emplace(KeyName{entry.database, entry.name}, now);
  }
}

}  // namespace holdfast::sim::redis
