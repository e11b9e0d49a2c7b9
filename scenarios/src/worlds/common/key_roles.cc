#include "scenarios/src/worlds/common/key_roles.h"

#include <algorithm>
#include <tuple>

namespace holdfast::worlds {

std::vector<history::ResourceId> lock_keys_among(const std::vector<history::ResourceId>& written,
                                                 const std::vector<KeyUse>& uses) {
  // Of two keys that differ only in being contested, the uncontested one counts. Clients may share
  // the other on purpose, as they do a flag that says that some writer is waiting.
  const auto rank = [&uses](history::ResourceId key) {
    const KeyUse& use = uses[key];
    return std::tuple(use.released, use.has_owner, use.expires, !use.contested);
  };
  if (written.empty()) return {};
  const auto best = rank(std::ranges::max(written, {}, rank));

  // A key that keeps other clients out is part of the lock, even if no release removes it.
  std::vector<history::ResourceId> chosen = written;
  std::erase_if(chosen, [&](history::ResourceId key) {
    return rank(key) != best && !(uses[key].blocks && !uses[key].contested);
  });
  return chosen;
}

}  // namespace holdfast::worlds
