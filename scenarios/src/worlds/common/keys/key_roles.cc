#include "scenarios/src/worlds/common/keys/key_roles.h"

#include <algorithm>
#include <tuple>

namespace holdfast::worlds {

std::vector<history::ResourceId> lock_keys_among(const std::vector<history::ResourceId>& written,
                                                 const std::vector<KeyUse>& uses) {
  // If two keys rank equally otherwise, prefer the one that no client overwrote. Clients may
  // overwrite a key on purpose, such as a flag that says that some writer is waiting.
  const auto rank = [&uses](history::ResourceId key) {
    const KeyUse& use = uses[key];
    return std::tuple(use.released, use.has_owner, use.expires, !use.outlasts, !use.overwritten);
  };
  if (written.empty()) return {};
  const auto best = rank(std::ranges::max(written, {}, rank));

  // A key that keeps other clients out is part of the lock, even if no release removes it, or the
  // wrong one does.
  std::vector<history::ResourceId> chosen = written;
  std::erase_if(chosen, [&](history::ResourceId key) {
    return rank(key) != best && !(uses[key].blocks && !uses[key].overwritten);
  });
  return chosen;
}

}  // namespace holdfast::worlds
