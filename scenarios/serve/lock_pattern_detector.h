// LockPatternDetector: what one server's clients do to keys that may be locks, command by command;
// whether the way in which a key was set is that of a lock; and whether its holder let it go.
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

// What a client's command did to one key.
struct KeyChange {
  enum class Kind : std::uint8_t {
    set,
    ttl,
    deleted,   // without a word about who held it; or it was gone, and `holder` is empty
    released,  // by whoever names its holder
    let_go,    // its holder was told that it has it no more
    missed,    // its client asked for a TTL, and was told that there is none to set
    shared,    // it can have several holders: no lock, whatever it looked like before
  };
  Kind kind = Kind::set;
  KeyName name = {};
  std::string holder = {};    // a string's value, a hash's only field
  history::Nanos until = -1;  // -1: no TTL
  bool is_renamed = false;    // `set` over a lock that was held: it goes on under another name
  // Of `set`: only when the script looks whose it is, and names the new holder.
  bool is_guarded = false;
};

bool runs_script(const Command& command);  // EVAL and its kin, FCALL
// Whether a script's arguments behind its keys have it; of any other command, those behind the key.
bool names_holder(const Command& command, std::string_view holder);

class LockPatternDetector {
 public:
  using Ended = sim::ServerObserver::Ended;

  void begins(const Command& command);
  // The running command may set a lock: its keys are worth a look.
  bool looks() const { return looks_; }
  void changed(KeyChange change) { changes_.push_back(std::move(change)); }
  void ended(const Ended& ended);
  // Of the client's command that has ended, all that it ran included.
  std::vector<KeyChange> take();
  void left(sim::SessionId session);

 private:
  bool means_lock(const Ended& ended, KeyChange& change) const;
  bool sets_lock(const Ended& ended, KeyChange& change) const;
  void script_ended(const Command& command);
  void note_watched(const Ended& ended);
  bool is_watched(sim::SessionId session, const KeyName& name) const;

  bool looks_ = false;
  std::vector<KeyChange> changes_;
  std::size_t judged_ = 0;       // of them
  std::size_t begun_ = 0;        // the running script's begin here
  std::set<KeyName> looked_at_;  // by the running script, whether they are there
  std::set<std::pair<sim::SessionId, KeyName>> watched_;  // by WATCH
};

}  // namespace holdfast::serve
