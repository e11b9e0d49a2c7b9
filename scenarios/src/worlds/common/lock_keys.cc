#include "scenarios/src/worlds/common/lock_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/redis/text/letter_case.h"

namespace holdfast::worlds {

using history::Event;
using history::Kind;
using history::ResourceId;
using history::TokenId;

namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kDeclareKey = "set the protocol's \"stored_at\", as in \"lock:$key\"";

bool is_about_key(const Event& event) {
  return event.changes_key() || event.is(Kind::command_executed);
}

bool is_whole_word(std::string_view text, std::size_t at, std::size_t length) {
  const auto continues = [&](std::size_t i) {
    return i < text.size() && std::isalnum(static_cast<unsigned char>(text[i])) != 0;
  };
  return (at == 0 || !continues(at - 1)) && !continues(at + length);
}

// Returns true if `text` contains a number with as many digits as a Unix time.
bool has_timestamp(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::size_t end = std::min(text.find_first_not_of(kDecimalDigits, at), text.size());
    if (end - at >= 10 && is_whole_word(text, at, end - at)) return true;
    at = end;
  }
  return false;
}

}  // namespace

class LockKeys::Resolver {
 public:
  explicit Resolver(const LockKeys& source)
      : source_(source), history_(source.history_), keys_(source.keys_.size()) {
    for (TokenId id = 1; id < history_.tokens.size(); ++id) {
      token_lengths_.insert(history_.tokens[id].size());
    }
    for (TokenId id = 0; id < source.values_.size(); ++id) {
      owners_.push_back(only_token(source.values_[id]));
    }
  }

  // Chooses one key for each lock, and rewrites the history with only the events of those keys.
  void run() {
    // Events about keys must have the key and value ids that `source_` gave out.
    for (const Event& event : history_.events) {
      HOLDFAST_CHECK(!is_about_key(event) || event.resource < keys_.size());
      HOLDFAST_CHECK(!event.is(Kind::key_set, Kind::key_revived) || event.token < owners_.size());
    }

    check_driver_tokens();
    survey_keys();
    for (const auto& lock : history_.setup.locks) choose_key(lock.resource);

    resolved_.reserve(history_.events.size());
    for (const Event& event : history_.events) {
      if (!is_about_key(event)) {
        follow_client(event);
        emit(event);
      } else if (keys_[event.resource].chosen) {
        translate(event);
      }
    }
    history_.events.swap(resolved_);
  }

 private:
  struct Key {
    ResourceId lock = 0;  // The lock on whose behalf a client first wrote the key.
    bool has_tokens = false;
    bool is_counter = true;    // Always a number without a TTL, like a fencing counter.
    bool release_only = true;  // Written only by releases, like a list that wakes waiters.
    bool chosen = false;
  };
  // A client's latest acquire attempt for one lock.
  struct Attempt {
    TokenId token = 0;
    history::GrantId grant = 0;
    history::Nanos sent = 0;  // When the attempt or its latest renewal was sent.
    bool pending = false;
  };
  // A lock's key on one node.
  struct Copy {
    bool exists = false;
    bool unclear = false;  // The value has no token or several, which is harmless inside a script.
    TokenId value = 0, owner = 0;
    history::ActorId writer = 0;
    history::Nanos deadline = 0, sent = 0;
  };

  // Returns the token in `text`, or 0 if there are none or several. A short token could occur by
  // chance, so it must be a whole word.
  TokenId only_token(std::string text) const {
    constexpr std::size_t kUnmistakableLength = 16;
    TokenId only = 0;
    for (const std::size_t length : token_lengths_) {
      for (std::size_t at = 0; at + length <= text.size(); ++at) {
        if (length < kUnmistakableLength && !is_whole_word(text, at, length)) continue;
        const TokenId found = history_.tokens.find(std::string_view(text).substr(at, length));
        if (found == 0) continue;
        if (only != 0 && only != found) return 0;
        only = found;
        text.replace(at, length, length, ' ');  // A shorter token may be a part of this one.
      }
    }
    return only;
  }

  // Returns a key's database and name.
  std::pair<std::string_view, std::string_view> location(ResourceId key) const {
    const std::string_view entry = source_.keys_[key];
    return {entry.substr(0, entry.find(' ')), entry.substr(entry.find(' ') + 1)};
  }

  bool hides_attempts(const Event& event) const {
    return !history_.setup.claims_of(event.actor).records_requests;
  }
  // A driver reports no attempts, so its whole call counts as one.
  bool starts_attempt(const Event& event) const {
    return event.is(Kind::attempt_sent) ||
           (event.is(Kind::acquire_called) && hides_attempts(event));
  }

  // Records a gap if a client that hides its attempts acquired a lock with a token that no key
  // held.
  void check_driver_tokens() {
    if (all_attempts_known_) return;

    std::set<TokenId> stored;
    for (const Event& event : history_.events) {
      if (event.is(Kind::key_set)) stored.insert(owners_[event.token]);
    }

    for (const Event& event : history_.events) {
      if (!event.is(Kind::acquire_returned) || !event.acquired() || !hides_attempts(event)) {
        continue;
      }
      if (event.token == 0 || !stored.contains(event.token)) {
        add_gap(event.resource, "was acquired, but no key holds a token that the driver reported");
      }
    }
  }

  // Finds out for each key which lock it belongs to and how clients use it.
  void survey_keys() {
    std::vector<ResourceId> lock_of_token(history_.tokens.size());
    std::vector<Event> last_attempt(history_.actors.size());
    std::vector<bool> releasing(history_.actors.size());
    for (const Event& event : history_.events) {
      // Follow what each client is doing.
      if (event.is(Kind::acquire_called, Kind::release_called)) {
        releasing[event.actor] = event.is(Kind::release_called);
      }
      if (starts_attempt(event)) {
        lock_of_token[event.token] = event.resource;
        last_attempt[event.actor] = event;
      }
      if (event.is(Kind::acquire_returned) && event.acquired()) acquired_.insert(event.resource);
      if (!event.is(Kind::key_set, Kind::key_ttl_changed) || event.actor == 0) continue;

      // A declared key decides the lock. Otherwise it is the lock of the writer's latest attempt,
      // unless the token shows that the write is a delayed one of an earlier attempt.
      Key& key = keys_[event.resource];
      const TokenId owner = owners_[event.token];
      if (key.lock == 0) key.lock = source_.lock_stored_at(location(event.resource).second);
      const Event& attempt = last_attempt[event.actor];
      const bool delayed = owner != 0 && owner != attempt.token && !hides_attempts(event);
      if (key.lock == 0) key.lock = delayed ? lock_of_token[owner] : attempt.resource;

      key.has_tokens = key.has_tokens || owner != 0;
      key.release_only = key.release_only && releasing[event.actor] && owner == 0;
      key.is_counter =
          key.is_counter && event.deadline() == history::kNoTtl &&
          source_.values_[event.token].find_first_not_of(kDecimalDigits) == std::string::npos;
    }
  }

  // Chooses the key that stores `lock`. Records a gap if there are several, or if one is missing.
  void choose_key(ResourceId lock) {
    std::vector<ResourceId> found;
    for (std::size_t id = 1; id < keys_.size(); ++id) {
      if (keys_[id].lock == lock) found.push_back(static_cast<ResourceId>(id));
    }

    // If some key holds tokens, ignore the counters and notification lists beside it.
    const auto is_auxiliary = [this](ResourceId id) {
      return keys_[id].is_counter || keys_[id].release_only;
    };
    const auto is_main = [&](ResourceId id) { return keys_[id].has_tokens && !is_auxiliary(id); };
    if (std::ranges::any_of(found, is_main)) std::erase_if(found, is_auxiliary);

    if (found.size() == 1) {
      keys_[found[0]].chosen = true;
    } else if (!found.empty()) {
      const auto [database, name] = location(found[0]);
      const auto [other_database, other_name] = location(found[1]);
      add_gap(lock, name == other_name ? fmt::format("is in databases {} and {}; use one", database,
                                                     other_database)
                                       : fmt::format("writes both \"{}\" and \"{}\"; {}", name,
                                                     other_name, kDeclareKey));
    } else if (acquired_.contains(lock)) {
      add_gap(lock, fmt::format("was acquired, but its key was not found; {}", kDeclareKey));
    }
  }

  void follow_client(const Event& event) {
    if (!starts_attempt(event) && !event.is(Kind::renewal_sent, Kind::acquire_returned)) return;
    Attempt& attempt = attempts_[{event.actor, event.resource}];
    if (starts_attempt(event)) attempt = {event.token, event.grant, event.at, true};
    if (event.is(Kind::renewal_sent)) attempt.sent = event.at;
    if (event.is(Kind::acquire_returned)) attempt.pending = false;
  }

  // Emits an event of a chosen key with the ids of its lock and its owner's token.
  void translate(Event event) {
    const Key& key = keys_[event.resource];
    Copy& copy = copies_[{event.node, key.lock}];
    event.resource = key.lock;

    if (event.is(Kind::key_set, Kind::key_revived)) return translate_write(event, key, copy);

    if (event.is(Kind::command_executed)) {
      if (copy.unclear) {
        add_gap(key.lock, "has no single owner; store exactly one token in its key");
      }
      event.token = owners_[event.token];
      return emit(event);
    }

    event.token = copy.owner;
    if (event.is(Kind::key_ttl_changed)) {
      if (copy.unclear) return;
      copy.deadline = event.deadline();
      return emit(event);
    }

    // The key was removed.
    expire_by_timestamp(event, copy);
    if (copy.exists) emit(event);
    copy.exists = copy.unclear = false;
  }

  // Emits a write that changes the key's owner or expiry, and updates `copy`.
  void translate_write(Event event, const Key& key, Copy& copy) {
    const TokenId value = std::exchange(event.token, owners_[event.token]);
    const Attempt& attempt = attempts_[{event.actor, key.lock}];

    // A driver does not report the tokens of failed attempts, so an unknown value may be one. A
    // write without an actor, such as a replicated one, may stem from any client.
    const bool may_be_unreported =
        event.actor == 0 ? !all_attempts_known_ : hides_attempts(event) && !copy.exists;
    if (event.token == 0 && may_be_unreported) {
      event.token = history_.tokens.intern(source_.values_[value]);
    }

    copy.unclear = key.has_tokens && event.token == 0;
    if (copy.unclear) return;

    if (!key.has_tokens) {  // The key belongs to the client that wrote it.
      event.token = history_.tokens.intern(source_.values_[value]);
      event.grant = attempt.grant;
      // With INCR or GETSET, a contender also writes when its attempt fails.
      if (is_contender(event, copy) && !has_timestamp(source_.values_[value])) {
        add_gap(key.lock, "has no identifiable owner; store the token in its key");
      }
    }

    // Ignore a change to another part of the value, such as a hold count.
    const bool same = copy.exists && copy.owner == event.token && copy.deadline == event.deadline();
    if (event.actor == copy.writer) copy.sent = attempt.sent;
    const bool is_new_attempt = attempt.pending && attempt.token == event.token;
    if (same && event.actor != 0 && !is_new_attempt) return;

    expire_by_timestamp(event, copy);
    copy = {true, false, value, event.token, event.actor, event.deadline(), attempt.sent};
    emit(event);
  }

  bool is_contender(const Event& event, const Copy& copy) {
    return copy.exists && event.actor != copy.writer &&
           attempts_[{event.actor, event.resource}].pending;
  }

  // Some locks keep their expiry time in the value or score, and contenders remove outdated owners.
  // Records such a removal as an expiry if the owner's lease was over.
  void expire_by_timestamp(const Event& event, Copy& copy) {
    constexpr history::Nanos kRounding = 1'000'000;  // Timestamps are whole milliseconds.
    if (!is_contender(event, copy) || !has_timestamp(source_.values_[copy.value])) return;

    const auto lock =
        std::ranges::find(history_.setup.locks, event.resource, &history::LockSetup::resource);
    HOLDFAST_CHECK(lock != history_.setup.locks.end());
    if (event.at + kRounding < copy.sent + lock->ttl) return;

    emit({.at = event.at,
          .kind = Kind::key_expired,
          .node = event.node,
          .resource = event.resource,
          .token = copy.owner});
    copy.exists = false;
  }

  void emit(Event event) {
    event.seq = static_cast<std::uint32_t>(resolved_.size());
    resolved_.push_back(event);
  }

  void add_gap(ResourceId lock, std::string_view problem) {
    history_.setup.evidence.add_key_gap(
        fmt::format("the lock \"{}\" {}", history_.resources[lock], problem));
  }

  const LockKeys& source_;
  history::History& history_;
  const bool all_attempts_known_ = history_.setup.all_claim(&history::LockClaims::records_requests);
  std::vector<Key> keys_;        // By key id.
  std::vector<TokenId> owners_;  // By value id.
  std::set<std::size_t, std::greater<>> token_lengths_;
  std::set<ResourceId> acquired_;
  std::map<std::pair<history::ActorId, ResourceId>, Attempt> attempts_;
  std::map<std::pair<history::NodeId, ResourceId>, Copy> copies_;
  std::vector<Event> resolved_;
};

LockKeys::LockKeys(history::History& history) : history_(history) {
  const history::Setup& setup = history.setup;
  if (!setup.all_claim(&history::LockClaims::plain_keys)) {
    // Infer the key unless all clients declare the same one.
    HOLDFAST_CHECK(!setup.clients.empty());
    stored_at_ = setup.claims_of(setup.clients.front()).stored_at;
    for (const history::ActorId client : setup.clients) {
      if (setup.claims_of(client).stored_at != stored_at_) stored_at_ = "";
    }
  }

  // Map each lock's key to the lock. Without a declared key, that is the lock's name.
  for (const auto& one : history.setup.locks) {
    std::string key = stored_at_ && !stored_at_->empty() ? *stored_at_ : "$key";
    HOLDFAST_CHECK(key.find("$key") != std::string::npos);  // The parser and handshake check this.
    locks_[key.replace(key.find("$key"), 4, history.resources[one.resource])] = one.resource;
  }
}

void LockKeys::reset() {
  keys_.truncate(1);
  values_.truncate(1);
  history::Evidence& evidence = history_.setup.evidence;
  if (!evidence.server_keys) evidence = {.handle = evidence.handle};
}

ResourceId LockKeys::lock_stored_at(std::string_view key) const {
  const auto found = locks_.find(key);
  return found == locks_.end() ? ResourceId{0} : found->second;
}

ResourceId LockKeys::key_id(int database, std::string_view key) {
  if (!stored_at_) return lock_stored_at(key);
  if (!stored_at_->empty() && lock_stored_at(key) == 0) return 0;
  if (keys_.size() > kMaxKeyId) {
    history_.setup.evidence.add_key_gap(
        fmt::format("the lock uses too many keys; {}", kDeclareKey));
    return 0;
  }
  return static_cast<ResourceId>(keys_.intern(fmt::format("{} {}", database, key)));
}

TokenId LockKeys::value_id(std::string_view text) {
  return (stored_at_ ? values_ : history_.tokens).intern(text);
}

TokenId LockKeys::command_id(const Command& command) {
  const std::size_t first = sim::redis::equals_lowercase(command[0].substr(0, 4), "eval") ? 3 : 2;
  std::string arguments;
  for (std::size_t i = command.size(); i-- > first;) {
    const TokenId token = history_.tokens.find(command[i]);
    if (token != 0) return stored_at_ ? values_.intern(command[i]) : token;
    if (stored_at_) arguments.append(command[i]).push_back(' ');
  }
  return values_.intern(arguments);
}

void LockKeys::resolve() {
  if (stored_at_) Resolver(*this).run();
}

}  // namespace holdfast::worlds
