#include "sim/redis/server/memory.h"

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
  return kServer + sessions_.open_count() * kClient + keys_;
}

// Unlike Redis, it scans all keys instead of sampling; LFU acts as LRU.
const Entry* Memory::choose_victim() {
  if (!is_over_limit()) return nullptr;
  const std::string_view policy = config_.text(Setting::maxmemory_policy);
  if (policy == "noeviction") return nullptr;

  const bool any = policy.starts_with("allkeys");
  const bool nearest = policy.ends_with("ttl");
  const bool random = policy.ends_with("random");
  const Entry* best = nullptr;
  std::uint64_t seen = 0;
  const auto is_better = [&](const Entry& entry) {
    if (random) return data_.random().below(seen) == 0;
    if (nearest) return entry.deadline_ms < best->deadline_ms;
    return entry.last_access_ms < best->last_access_ms;
  };
  data_.databases().each([&](const Entry& entry) {
    if (!any && entry.deadline_ms == kNoDeadline) return;
    ++seen;
    if (best == nullptr || is_better(entry)) best = &entry;
  });

  if (best != nullptr) ++evicted_;
  return best;
}

void Memory::count_all() {
  sizes_.clear();
  keys_ = 0;
  counted_ = true;
  data_.databases().each([this](const Entry& entry) { key_modified(entry); });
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
