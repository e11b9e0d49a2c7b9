// LockKeys maps the keys on the servers to locks and their owners, in both worlds. The rules are in
// scenarios/docs/protocols.md. They use only the history, not the lock's code.
//
// During a run, key events and command_executed events carry ids from this class in `resource` and
// `token`. resolve() replaces them once all keys and tokens are known. The layout of the built-in
// lock is known in advance, so its ids are already final.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "reports/history/history.h"

namespace holdfast::worlds {

class LockKeys {
 public:
  static constexpr history::ResourceId kMaxKeyId = 0x7fff;

  // `history` must have been initialized by init_history().
  explicit LockKeys(history::History& history);

  void reset();  // Starts a new run.
  // Returns the id of a key, or 0 if the key cannot store a lock.
  history::ResourceId key_id(int database, std::string_view key);
  // Returns the id of a string, or of a collection's elements separated by spaces.
  history::TokenId value_id(std::string_view text);
  // Returns the id of the arguments that may contain a token.
  history::TokenId command_id(const Command& command);
  // Translates the finished history and removes the events of keys that are not locks. Records a
  // gap in the evidence if a lock's key or its owner is unclear.
  void resolve();

 private:
  class Resolver;
  history::ResourceId lock_stored_at(std::string_view key) const;

  history::History& history_;
  std::optional<std::string> stored_at_;  // See LockClaims. Unset if all locks have plain keys.
  history::Names keys_;                   // Each entry is a database number, a space and a key.
  history::Names values_;
  std::map<std::string, history::ResourceId, std::less<>>
      locks_;  // By declared key, or else by name.
};

}  // namespace holdfast::worlds
