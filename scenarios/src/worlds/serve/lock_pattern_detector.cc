#include "scenarios/src/worlds/serve/lock_pattern_detector.h"

#include <algorithm>
#include <utility>

#include "scenarios/src/worlds/serve/lease_tracker.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::serve {
namespace {

using sim::redis::equals_lowercase;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::any_of(names.begin(), names.end(),
                     [word](std::string_view name) { return equals_lowercase(word, name); });
}

// Matches SETNX and SET with NX.
bool sets_if_absent(const Command& command) {
  if (equals_lowercase(command[0], "setnx")) return true;
  if (!equals_lowercase(command[0], "set")) return false;
  for (std::size_t i = 3; i < command.size(); ++i) {
    if (equals_lowercase(command[i], "nx")) return true;
  }
  return false;
}

bool is_hash_command(const Command& command) {
  return equals_lowercase(command[0].substr(0, 1), "h");
}

}  // namespace

bool runs_script(const Command& command) {
  return equals_lowercase(command[0].substr(0, 4), "eval") ||
         equals_lowercase(command[0].substr(0, 5), "fcall");
}

bool passes_token(const Command& command, std::string_view holder) {
  for (std::size_t i = runs_script(command) ? 3 : 2; i < command.size(); ++i) {
    if (command[i] == holder) return true;
  }
  return false;
}

void LockPatternDetector::begins(const Command& command) {
  may_acquire_ =
      sets_if_absent(command) || equals_lowercase(command[0], "exec") || runs_script(command);
}

std::vector<KeyChange> LockPatternDetector::take() {
  classified_ = script_begin_ = 0;
  may_acquire_ = false;
  return std::exchange(changes_, {});
}

void LockPatternDetector::on_disconnect(sim::SessionId session) {
  std::erase_if(watched_, [session](const auto& one) { return one.first == session; });
}

bool LockPatternDetector::is_watched(sim::SessionId session, const KeyName& name) const {
  return !watched_.empty() && watched_.contains({session, name});
}

// Returns true if a write acquires a lock: it is conditional (NX), or replaces a held lock's token,
// or stores a token after a check of the key (WATCH in a transaction, GET or EXISTS in a script).
// For a script, also marks the change for the check in script_ended().
bool LockPatternDetector::sets_lock(const Ended& ended, KeyChange& change) const {
  const bool replaces_token = change.replaces_token && ended.origin == Ended::Origin::client;
  if (replaces_token || sets_if_absent(ended.command)) return true;

  if (change.holder.size() < kMinTokenLength) return false;
  if (ended.origin == Ended::Origin::transaction) {
    return !is_hash_command(ended.command) && is_watched(ended.session, change.name);
  }
  change.needs_token_argument = true;
  return ended.origin == Ended::Origin::script && read_by_script_.contains(change.name);
}

// Refines the kind of a change. Returns false if the change is unrelated to locks.
bool LockPatternDetector::classify(const Ended& ended, KeyChange& change) const {
  const bool is_set = change.kind == KeyChange::Kind::set;
  const bool is_deleted = change.kind == KeyChange::Kind::deleted;
  if ((is_set || is_deleted) && change.holder.empty() && is_hash_command(ended.command)) {
    // A hash names no holder unless it has exactly one field.
    change.kind = KeyChange::Kind::shared;
  } else if (is_set) {
    return sets_lock(ended, change);
  } else if (is_deleted && ended.origin != Ended::Origin::script &&
             (passes_token(ended.command, change.holder) ||
              is_watched(ended.session, change.name))) {
    change.kind = KeyChange::Kind::released;
  }
  return true;
}

// Classifies the key changes of a finished command, and discards those to ordinary data. Also notes
// which keys the command read or watched, for the classification of later commands.
void LockPatternDetector::ended(const Ended& ended) {
  const Command& command = ended.command;
  const auto first = changes_.begin() + static_cast<std::ptrdiff_t>(classified_);
  const auto is_data = [&](KeyChange& change) { return !classify(ended, change); };
  changes_.erase(std::remove_if(first, changes_.end(), is_data), changes_.end());
  classified_ = changes_.size();

  if (ended.origin == Ended::Origin::script) {
    if (!is_one_of(command[0], {"exists", "get"})) return;
    for (std::size_t i = 1; i < command.size(); ++i) {
      read_by_script_.insert({ended.database, std::string(command[i])});
    }
    return;
  }

  if (runs_script(command)) script_ended(command);
  script_begin_ = changes_.size();
  if (ended.origin == Ended::Origin::client) note_watched(ended);
}

// Finishes classifying a script's changes, now that its arguments are known. Deleting a value that
// was passed as an argument is a release. A write that needs_token_argument is discarded unless its
// value was passed.
void LockPatternDetector::script_ended(const Command& command) {
  read_by_script_.clear();

  const auto first = changes_.begin() + static_cast<std::ptrdiff_t>(script_begin_);
  const auto is_data = [&](KeyChange& change) {
    const bool is_named = passes_token(command, change.holder);
    const bool is_deleted = change.kind == KeyChange::Kind::deleted;
    if (is_deleted && is_named) change.kind = KeyChange::Kind::released;
    return change.kind == KeyChange::Kind::set && change.needs_token_argument && !is_named;
  };
  changes_.erase(std::remove_if(first, changes_.end(), is_data), changes_.end());
  classified_ = changes_.size();
}

// Mirrors the server's WATCH state.
void LockPatternDetector::note_watched(const Ended& ended) {
  const Command& command = ended.command;
  if (equals_lowercase(command[0], "watch")) {
    for (std::size_t i = 1; i < command.size(); ++i) {
      watched_.insert({ended.session, {ended.database, std::string(command[i])}});
    }
  } else if (!watched_.empty() && is_one_of(command[0], {"exec", "discard", "unwatch", "reset"})) {
    on_disconnect(ended.session);
  }
}

}  // namespace holdfast::serve
