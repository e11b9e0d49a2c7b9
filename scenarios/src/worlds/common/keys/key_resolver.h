// Finds the keys and owners of a lock whose layout on the servers is not known in advance.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/worlds/common/keys/key_owners.h"

namespace holdfast::worlds {

inline constexpr std::string_view kDeclareKey =
    R"(set the driver's "key" or the protocol's "stored_at", as in "lock:$key")";

// The tables behind the ids in a run's unresolved events. Entry 0 of each is unused.
struct RawKeys {
  history::Names keys;               // Each is a database number, a space and a key.
  std::vector<KeyContent> contents;  // For the `token` of a key event.
  history::Names arguments;          // For the `token` of a command_executed event.
  // The lock of each declared key or, without a declaration, of each lock's own name.
  std::map<std::string, history::ResourceId, std::less<>> locks;

  history::ResourceId lock_at(std::string_view key) const {
    const auto found = locks.find(key);
    return found == locks.end() ? history::ResourceId{0} : found->second;
  }
};

// Replaces the history's unresolved events with one for each change of a key, field or member that
// stores a lock. Fills in LockSetup::keys, and the tokens that drivers did not report.
void resolve_keys(const RawKeys& raw, history::History& history);

}  // namespace holdfast::worlds
