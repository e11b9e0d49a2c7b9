// Finds the client and the call behind a command. A server sees only the process that sent it.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "reports/history/history.h"

namespace holdfast::worlds {

class CallIndex {
 public:
  // What one client does with one lock from a certain time on.
  struct Phase {
    history::Nanos from = -1;
    history::GrantId grant = 0;  // The client's latest acquire call.
    history::Call call = history::Call::background;
    bool follows_cancel = false;
    history::Nanos succeeded = INT64_MAX;  // When this phase ended with the lock, if an acquire.
  };
  // Who reported a token. A field is 0 if nobody did, or if the reports differ in it.
  struct TokenUse {
    history::ActorId client = 0;
    history::ResourceId lock = 0;
    bool reported = false;
  };

  // Reads the clients' events. `history` must outlive the index, but its events need not.
  explicit CallIndex(const history::History& history);

  Phase phase(history::ActorId client, history::ResourceId lock, history::Nanos at) const;
  TokenUse use_of(history::TokenId token) const {
    return token < uses_.size() ? uses_[token] : TokenUse();
  }
  // Returns the lock that the process had last started to acquire by the time `at`, or 0.
  history::ResourceId latest_lock(history::ActorId process, history::Nanos at) const;

  struct Guess {
    history::ActorId client = 0;
    bool is_ambiguous = false;  // Several clients of the process may be behind the command.
  };
  // Returns the client of `command.actor`'s process that sent the command. That is the one with the
  // command's token, or else one in the `likely` call. Of several waiters, it is the first to
  // succeed.
  Guess sender(const history::Event& command, history::Call likely) const;
  // Sets the actor of a command to `client`, and its grant and call to the client's at that time.
  void attribute(history::Event& command, history::ActorId client) const;

 private:
  void add(const history::Event& event);

  const history::Setup& setup_;
  std::map<std::pair<history::ActorId, history::ResourceId>, std::vector<Phase>> phases_;
  std::map<std::pair<history::ActorId, history::Nanos>, history::ResourceId> acquires_;
  std::vector<TokenUse> uses_;
};

}  // namespace holdfast::worlds
