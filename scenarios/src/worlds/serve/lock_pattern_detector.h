// Recognizes lock operations among the commands that one server executes, and filters out changes
// to ordinary data. scenarios/docs/serve.md lists the patterns.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/event.h"
#include "sim/redis/server.h"

namespace holdfast::serve {

struct KeyName {
  int database = 0;
  std::string key;
  friend auto operator<=>(const KeyName&, const KeyName&) = default;
};

// The effect of a client's command on one key.
struct KeyChange {
  enum class Kind : std::uint8_t {
    set,
    ttl,
    deleted,       // Deleted without a token check. `holder` is empty if the key was missing.
    released,      // Deleted by a command that passed the holder's token.
    relinquished,  // The holder learned that it no longer owns the key.
    missed,        // EXPIRE or PEXPIRE found the key missing.
    shared,        // The key has several holders, so it is not a lock.
  };
  Kind kind = Kind::set;
  KeyName name = {};
  std::string holder = {};      // The value of a string, or the only field of a hash.
  history::Nanos until = -1;    // -1 if the key has no TTL.
  bool replaces_token = false;  // The command replaced the token of a held lock.
  // The `set` counts only if the script that made it has the new token among its arguments.
  bool needs_token_argument = false;
};

bool runs_script(const Command& command);  // Matches the EVAL and FCALL families.
// Returns true if `holder` is an argument after the command's key, or after a script's numkeys.
bool passes_token(const Command& command, std::string_view holder);

class LockPatternDetector {
 public:
  using Ended = sim::ServerObserver::Ended;

  void begins(const Command& command);
  // Returns true if the running command could acquire a lock.
  bool may_acquire() const { return may_acquire_; }
  void changed(KeyChange change) { changes_.push_back(std::move(change)); }
  void ended(const Ended& ended);
  // Returns the lock changes of the finished client command, including its nested commands.
  std::vector<KeyChange> take();
  void on_disconnect(sim::SessionId session);

 private:
  bool classify(const Ended& ended, KeyChange& change) const;
  bool sets_lock(const Ended& ended, KeyChange& change) const;
  void script_ended(const Command& command);
  void note_watched(const Ended& ended);
  bool is_watched(sim::SessionId session, const KeyName& name) const;

  bool may_acquire_ = false;
  std::vector<KeyChange> changes_;
  std::size_t classified_ = 0;        // The number of changes that have been classified.
  std::size_t script_begin_ = 0;      // The index of the running script's first change.
  std::set<KeyName> read_by_script_;  // Keys that the running script read with GET or EXISTS.
  std::set<std::pair<sim::SessionId, KeyName>> watched_;  // Keys under WATCH.
};

}  // namespace holdfast::serve
