#include "scenarios/src/worlds/common/keys/key_owners.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <utility>

namespace holdfast::worlds {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::size_t kTimestampDigits = 10;  // Of a Unix time in seconds.

// Returns the member with this name, or null. `content` must be sorted by name.
const Member* find_member(const KeyContent& content, const std::string& name) {
  const auto found = std::ranges::lower_bound(content, name, {}, &Member::name);
  return found != content.end() && found->name == name ? &*found : nullptr;
}

}  // namespace

bool is_count(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text.size() < kTimestampDigits &&
         text.find_first_not_of(kDecimalDigits) == text.npos;
}

bool is_whole_word(std::string_view text, std::size_t at, std::size_t length) {
  const auto continues = [&](std::size_t i) {
    return i < text.size() && std::isalnum(static_cast<unsigned char>(text[i])) != 0;
  };
  return (at == 0 || !continues(at - 1)) && !continues(at + length);
}

bool has_timestamp(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::size_t end = std::min(text.find_first_not_of(kDecimalDigits, at), text.size());
    if (end - at >= kTimestampDigits && is_whole_word(text, at, end - at)) return true;
    at = end;
  }
  return false;
}

const std::string& identity_of(const Member& member) {
  const bool is_number = member.value.find_first_not_of("0123456789.-") == std::string::npos;
  const bool in_value =
      is_string(member) || (!is_number && member.value.size() > member.name.size());
  return in_value ? member.value : member.name;
}

KeyOwners::Write KeyOwners::write(KeyContent content, bool stored) {
  std::ranges::sort(content, {}, &Member::name);
  const auto repeats = std::ranges::unique(content);  // A list may contain an element twice.
  content.erase(repeats.begin(), repeats.end());

  Write result;
  for (const Member& member : content) {
    const Member* const before = find_member(content_, member.name);
    const bool is_claim = before == nullptr || (owned_.empty() && *before != member &&
                                                (is_string(member) || !is_count(member.value)));
    if (is_claim) result.added.push_back(member);
  }
  std::ranges::sort(result.added, std::greater(), [](const Member& member) {
    return std::pair(identity_of(member).size(), std::string_view(member.name));
  });

  for (Owned& owned : std::exchange(owned_, {})) {
    const Member* const after = find_member(content, owned.member.name);
    if (after == nullptr) {
      result.owned.push_back({Effect::removed, owned.id, std::move(owned.member), {}});
      continue;
    }
    const bool rewritten = *after != owned.member || (stored && is_string(*after));
    result.owned.push_back(
        {rewritten ? Effect::rewritten : Effect::kept, owned.id, std::move(owned.member), *after});
    owned_.push_back({owned.id, *after});
  }

  content_ = std::move(content);
  return result;
}

void KeyOwners::assign(const Member& member, Id id) {
  std::erase_if(owned_, [&](const Owned& owned) { return owned.member.name == member.name; });
  owned_.push_back({id, member});
}

void KeyOwners::disown(Id id) {
  std::erase_if(owned_, [id](const Owned& owned) { return owned.id == id; });
}

std::vector<KeyOwners::Owned> KeyOwners::clear() {
  content_.clear();
  return std::exchange(owned_, {});
}

}  // namespace holdfast::worlds
