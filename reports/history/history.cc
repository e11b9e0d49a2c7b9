#include "reports/history/history.h"

#include <utility>

namespace holdfast::history {

namespace {

std::uint32_t hash_of(std::string_view name) {
  return static_cast<std::uint32_t>(std::hash<std::string_view>()(name));
}

}  // namespace

// Returns the slot that holds `name`, or the free slot where it belongs.
std::size_t Names::slot_of(std::string_view name, std::uint32_t hash) const {
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t at = hash & mask;; at = (at + 1) & mask) {
    const Slot& slot = slots_[at];
    if (slot.id == 0 || (slot.hash == hash && names_[slot.id] == name)) return at;
  }
}

void Names::rehash(std::size_t slots) {
  for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(slots))) {
    if (slot.id != 0 && slot.id < size_) slots_[slot_of(names_[slot.id], slot.hash)] = slot;
  }
}

std::uint32_t Names::find(std::string_view name) const {
  if (name.empty()) return 0;
  // Most lookups are for a recent token or in a tiny table, and need no hash.
  for (std::uint32_t id = size_ - 1; id > 0 && id + 2 >= size_; --id) {
    if (names_[id] == name) return id;
  }
  return slots_[slot_of(name, hash_of(name))].id;
}

std::uint32_t Names::intern(std::string_view name) {
  if (name.empty()) return 0;
  if (const std::uint32_t known = find(name); known != 0) return known;
  if (size_ > slots_.size() / 2) rehash(2 * slots_.size());
  const std::uint32_t hash = hash_of(name);
  slots_[slot_of(name, hash)] = {hash, size_};
  if (size_ < names_.size()) {
    names_[size_].assign(name);  // Reuses the buffer of a truncated entry.
  } else {
    names_.emplace_back(name);
  }
  return size_++;
}

void Names::truncate(std::uint32_t size) {
  size_ = std::clamp(size, 1U, size_);
  rehash(slots_.size());
}

bool operator==(const Names& a, const Names& b) {
  return a.size_ == b.size_ &&
         std::equal(a.names_.begin(), a.names_.begin() + a.size_, b.names_.begin());
}

std::string token_text(std::string_view bytes) {
  if (std::ranges::all_of(bytes, [](char byte) { return byte >= ' ' && byte <= '~'; })) {
    return std::string(bytes);
  }
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text += {kDigits[value / 16U], kDigits[value % 16U]};
  }
  return text;
}

std::vector<std::string> key_patterns(std::string_view stored_at) {
  std::vector<std::string> patterns(1);
  for (const char c : stored_at) {
    c == ',' ? void(patterns.emplace_back()) : patterns.back().push_back(c);
  }
  const auto is_valid = [](const std::string& one) {
    return one.find("$key") != one.npos && one.find('$') == one.rfind('$');
  };
  if (std::ranges::all_of(patterns, is_valid)) return patterns;

  // A single key may have a comma in its name.
  patterns = {std::string(stored_at)};
  return is_valid(patterns.front()) ? patterns : std::vector<std::string>();
}

void History::clear_run() {
  events.clear();
  messages.clear();
  exchanges.reset();
  notes.resize(1);
  fingerprint = 0;
  kernel_events = 0;
  version_warnings.clear();
}

}  // namespace holdfast::history
