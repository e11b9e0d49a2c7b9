// Finds the acquire for whose key a command counts. That follows from the command's sender (see
// senders.h). If the sender is unknown, it follows from the token, or from the only call that fits.
#pragma once

#include <map>
#include <tuple>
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
  };
  // The client and the lock that reported a token. A field is 0 if nobody reported the token, or if
  // the reports disagree about that field.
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

  struct Owner {
    history::ActorId client = 0;
    bool is_ambiguous = false;  // The command may also count for another client of the process.
  };
  // Returns the client of `command.actor`'s process for which the command counts: its sender, or
  // else the one whose token it has, or else the one that is in a call of the kind `likely`.
  // If several are, the owner is ambiguous, and no key may count for it.
  Owner owner(const history::Event& command, history::Call likely) const;
  // Returns true if, when the command was sent, the latest call on its lock by some client of its
  // process was an acquire that had been cancelled.
  bool may_be_from_cancelled_acquire(const history::Event& command) const;
  // Sets the actor of a command to `owner`, and its grant and call to the owner's at that time.
  void attribute(history::Event& command, Owner owner) const;

 private:
  void add(const history::Event& event);

  const history::Setup& setup_;
  std::map<std::pair<history::ActorId, history::ResourceId>, std::vector<Phase>> phases_;
  std::map<std::pair<history::ActorId, history::Nanos>, history::ResourceId> acquires_;
  std::vector<TokenUse> uses_;
  // Who has recorded an attempt, by its process, time and token. 0 means several callers.
  std::map<std::tuple<history::ActorId, history::Nanos, history::TokenId>, history::ActorId>
      attempts_;
};

}  // namespace holdfast::worlds
