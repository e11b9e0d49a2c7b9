#include "scenarios/src/worlds/serve/lock_monitor.h"

#include <algorithm>

#include "sim/redis/scripting/sha1.h"
#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::serve {

using history::Event;
using history::Kind;
using Evidence = PossibleOverlap::Evidence;

namespace {

constexpr std::string_view kSeveralOwners = "can have several holders at once";

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(
      names, [word](std::string_view name) { return sim::redis::equals_lowercase(word, name); });
}

bool runs_script(const Command& command) {
  return is_one_of(command[0], {"eval", "evalsha", "fcall"});
}
bool deletes(const Command& command) { return is_one_of(command[0], {"del", "unlink"}); }
bool sets_ttl(const Command& command) {
  return is_one_of(command[0], {"expire", "pexpire", "expireat", "pexpireat"});
}

// Returns true if an argument after the command's key, or after a script's numkeys, is `text`.
bool passes(const Command& command, std::string_view text) {
  for (std::size_t i = runs_script(command) ? 3 : 2; i < command.size(); ++i) {
    if (command[i] == text) return true;
  }
  return false;
}

bool sets_if_absent(const Command& command) {
  if (!is_one_of(command[0], {"set"})) return is_one_of(command[0], {"setnx"});
  for (std::size_t i = 3; i < command.size(); ++i) {
    if (is_one_of(command[i], {"nx"})) return true;
  }
  return false;
}

// Returns the name of a command or function, or the SHA-1 of a script.
std::string operation_of(const Command& command) {
  if (is_one_of(command[0], {"eval"})) return sim::redis::sha1_hex(command[1]);
  return sim::redis::to_lower(command[runs_script(command) ? 1 : 0]);
}

// Returns true if the value identifies a holder. Clients may share a shorter one, such as "1".
bool is_unique(std::string_view token) { return token.size() >= 8; }

// Returns true for a value that is more likely a cache entry or a counter than a token.
bool looks_like_data(std::string_view value) {
  constexpr std::size_t kLongestToken = 128;  // 64 random bytes in hexadecimal.
  return value.size() > kLongestToken || value.find_first_of(" \n\"{[<") != value.npos ||
         (worlds::is_count(value) && value != "1");
}

// Returns true for a collection that does not store one holder. Takes constant time.
bool is_shared_value(const sim::redis::Value& value) {
  return value.elements() > (value.type == sim::redis::ValueType::hash ? 1U : 0U);
}

// Returns the key's only member, or nothing if the value cannot be a lock.
worlds::KeyContent content_of(const sim::redis::Value& value) {
  constexpr std::size_t kLongestValue = 1024;  // Bounds the time and memory for each key.
  if (is_shared_value(value) || value.text.size() > kLongestValue) return {};
  return value.members();
}

bool has_reader(const std::vector<model::Step>& steps) {
  return std::ranges::any_of(
      steps, [](const model::Step& step) { return step.reads || has_reader(step.steps); });
}

}  // namespace

LockMonitor::LockMonitor(const model::Scenario& scenario, std::vector<std::string> patterns,
                         Report report, Changed changed)
    : patterns_(std::move(patterns)),
      quorum_(scenario.lock.uses_quorum() ? scenario.lock.nodes.size() / 2 + 1 : 1),
      is_one_lock_(quorum_ > 1 || scenario.cluster.has_value()),
      report_(std::move(report)),
      changed_(std::move(changed)) {
  is_enabled_ = scenario.lock.permits == 1 &&
                std::ranges::none_of(scenario.clients, has_reader, &model::ClientSpec::steps);
  if (!is_enabled_) skipped_[kSeveralOwners] = "the scenario's lock";
}

// -- Which keys are locks

LockMonitor::Locks::iterator LockMonitor::find_lock(NodeId node, int database,
                                                    std::string_view key) {
  return locks_.find(std::tuple(key, database, scope_of(node)));
}

std::uint16_t LockMonitor::watch_in_database(NodeId node, int database, std::string_view key) {
  if (frontend_ == nullptr || !is_enabled_) return 0;
  const auto matches = [key](const auto& glob) { return sim::redis::matches_glob(glob, key); };
  if (!patterns_.empty()) return std::ranges::any_of(patterns_, matches) ? 1 : 0;
  return may_acquire_ || find_lock(node, database, key) != locks_.end() ? 1 : 0;
}

void LockMonitor::command_begins(NodeId, const Command& command) {
  may_acquire_ = sets_if_absent(command) || runs_script(command) || is_one_of(command[0], {"exec"});
}

// Notes which keys a script or a WATCH has tested, until the script or the transaction ends.
void LockMonitor::command_ended(const Ended& ended) {
  const Command& command = ended.command;
  const bool in_script = ended.origin == Ended::Origin::script;
  const bool is_nx = in_script && sets_if_absent(command);
  const bool reads = in_script && is_one_of(command[0], {"get", "exists"});
  if (is_nx || reads || is_one_of(command[0], {"watch"})) {
    auto& tested = sessions_[{ended.node, ended.session}].tested;
    const std::size_t end = is_nx ? 2 : command.size();
    for (std::size_t i = 1; i < end; ++i) tested[std::string(command[i])] |= is_nx;
  } else if (runs_script(command)) {
    sessions_[{ended.node, 0}].tested.clear();
  } else if (is_one_of(command[0], {"exec", "discard", "unwatch", "reset"})) {
    const auto session = sessions_.find({ended.node, ended.session});
    if (session != sessions_.end()) session->second.tested.clear();
  }
  if (ended.origin == Ended::Origin::client) may_acquire_ = false;
}

// Returns true if writing `content` to a missing key is an attempt to acquire a lock.
bool LockMonitor::acquires(const Key& key, const Command& command, const Session& session,
                           const worlds::KeyContent& content) {
  if (content.empty()) return false;
  if (!patterns_.empty() || sets_if_absent(command)) return true;

  const auto& tested = runs_script(command) ? sessions_[{key.node, 0}].tested : session.tested;
  const auto test = tested.find(key.name);
  const std::string& token = worlds::identity_of(content.front());
  return test != tested.end() && (test->second || (is_unique(token) && passes(command, token)));
}

// Bounds the memory. Forgets the locks that were released, and those that expired too long ago for
// a late release to be likely. Takes amortized constant time.
void LockMonitor::forget_idle_locks() {
  constexpr std::size_t kFewLocks = 1024;
  constexpr std::size_t kManyLocks = 32'768;  // Each takes a few kilobytes.
  constexpr Nanos kTenMinutes = 600'000'000'000;
  if (locks_.size() < kFewLocks + 2 * locks_kept_) return;

  const Nanos horizon = now() - (locks_.size() < kManyLocks ? kTenMinutes : 0);
  const auto is_done = [](const HolderPtr& holder) { return holder->votes.empty(); };
  std::erase_if(locks_, [&](const auto& lock) {
    return lock.second.expires < horizon || std::ranges::all_of(lock.second.holders, is_done);
  });
  locks_kept_ = locks_.size();
}

// -- Whose key each server stores

// Follows an expiry, a fault or replication. A copy belongs to the newest holder with its token.
void LockMonitor::follow_server(const Key& key, Event event) {
  const auto lock = find_lock(key.node, key.database, key.name);
  if (lock == locks_.end()) return;
  const std::vector<HolderPtr>& holders = lock->second.holders;
  worlds::KeyOwners& copy = lock->second.copies[key.node];

  const bool exists = event.is(Kind::key_set, Kind::key_ttl_changed, Kind::key_revived);
  const worlds::KeyContent content = exists ? content_of(*key.content) : worlds::KeyContent();
  if (exists) event.set_deadline(key.deadline);

  // A replica can store the key of a SETNX before the monitor watches it there.
  if (event.is(Kind::key_ttl_changed) && copy.owned().empty()) event.kind = Kind::key_set;
  const auto before = copy.write(content, true).owned;
  const auto owner = std::ranges::find_if(holders, [&](const HolderPtr& holder) {
    if (content.empty()) return !before.empty() && holder->id == before.front().id;
    return holder->token == worlds::identity_of(content.front());
  });
  if (owner == holders.end()) return;
  if (!content.empty()) copy.assign(content.front(), (*owner)->id);
  record(**owner, key, event, 0);
}

// Handles one key of a finished command. Nobody sees a key in the middle of a script, so only its
// final content counts.
void LockMonitor::command_executed(const Key& key, const Command& command, bool changed) {
  auto lock = find_lock(key.node, key.database, key.name);
  if (lock == locks_.end() && !changed) return;

  Session closed;
  const auto open = sessions_.find({key.node, key.session});
  Session& session = open == sessions_.end() ? closed : open->second;
  const bool exists = frontend_->cluster().server(key.node).has(key.database, key.name);
  const worlds::KeyContent content = exists ? content_of(*key.content) : worlds::KeyContent();
  const bool is_new = changed && acquires(key, command, session, content);
  if (lock == locks_.end()) {
    if (!is_new) return;
    forget_idle_locks();
    lock = locks_.try_emplace({std::string(key.name), key.database, scope_of(key.node)}).first;
    lock->second.is_proven = !patterns_.empty();
  }

  if (exists && is_shared_value(*key.content)) {
    lock->second.is_shared = true;
    acquisitions_ -= std::exchange(lock->second.acquisitions, 0);
    skipped_.try_emplace(kSeveralOwners, key.name);
  }
  if (lock->second.is_shared) return;
  const Use use{key, command, session, *lock, frontend_->cluster().root(key.node)};
  follow_client(use, content, changed, is_new);
}

// Applies a client's command to its sender and to the key's owner, which may be different holders.
// `is_new` says whether a new token in `content` is an attempt to acquire the lock.
void LockMonitor::follow_client(const Use& use, const worlds::KeyContent& content, bool changed,
                                bool is_new) {
  Lock& lock = use.lock.second;
  worlds::KeyOwners& copy = lock.copies[use.key.node];
  const auto before = copy.write(content, changed).owned;
  HolderPtr owner;
  for (const HolderPtr& holder : lock.holders) {
    if (!before.empty() && holder->id == before.front().id) owner = holder;
  }
  const bool stays = owner && !content.empty() && owner->token == worlds::identity_of(content[0]);
  const bool removes = owner && content.empty();
  const HolderPtr sender = identify_sender(use, owner, removes);

  // A holder that finds its key gone has released the lock or learns of the loss. Only for EXPIRE
  // is it clear that the holder needs the reply for that.
  if (sender && (removes || deletes(use.command))) {
    release(*sender, use.group);
  } else if (sender && sender != owner) {
    const Answer gone{use.lock.first, sender, use.group, 0};
    sets_ttl(use.command) ? use.session.answers.push_back(gone) : deliver(gone);
  }
  if (!changed) return;
  if (stays) return store(use, owner, Kind::key_ttl_changed);

  // Overwriting a held lock may be a change of the holder's token, or a hand-over. From a
  // stranger's connection, it ends the lease like an expiry, so that a later release shows an
  // overlap.
  if (owner) {
    const ClientNumber client = sender ? sender->client : use.session.client;
    record(*owner, use.key, {.kind = Kind::key_deleted}, client);
    if (!sender && !removes && owner->client != use.session.client) {
      owner->until = std::min(owner->until, now());
    } else if (!sender || !removes) {
      release(*owner, use.group);
    }
    copy.disown(owner->id);
  }
  if (!content.empty() && (is_new || (owner && is_unique(owner->token)))) {
    add_holder(use, content.front());
  }
}

// Returns the holder that sent the command, or null if nothing points to one. Reports an overlap if
// that holder thereby releases or renews the lock after its successor was granted it.
LockMonitor::HolderPtr LockMonitor::identify_sender(const Use& use, const HolderPtr& owner,
                                                    bool removes) {
  Lock& lock = use.lock.second;
  const Command& command = use.command;
  const bool is_blind = (deletes(command) || sets_ttl(command)) &&
                        !use.session.tested.contains(use.key.name);  // By WATCH.
  const auto newest = [&lock](const auto& matches) {
    const auto found = std::ranges::find_if(lock.holders, matches);
    return found == lock.holders.end() ? nullptr : *found;
  };

  // A command identifies its sender by a token, or else by the connection that wrote the key.
  Evidence evidence = Evidence::late_command;
  HolderPtr sender = newest([&](const HolderPtr& holder) {
    const auto vote = holder->votes.find(use.group);
    const bool wrote = vote != holder->votes.end() && vote->second.client == use.session.client;
    if (is_blind) return wrote;
    return (wrote || is_unique(holder->token)) && passes(command, holder->token);
  });

  // A DEL on another connection may come from the owner's predecessor, unless that has evidently
  // crashed: it has disconnected, but the owner has not.
  if (!sender && is_blind && removes) {
    evidence = Evidence::pooled_delete;
    sender = newest([&](const HolderPtr& holder) {
      return holder->successor == owner &&
             (connected_.contains(holder->client) || !connected_.contains(owner->client));
    });
    if (sender) release(*owner, use.group);  // Either may have sent it.
  } else if (!sender && is_blind && !owner) {
    return newest([&](const HolderPtr& holder) { return holder->votes.contains(use.group); });
  }
  if (!sender || (lock.is_proven && !sender->successor)) return sender;
  if (operation_of(command) == sender->acquired_with) return sender;

  // A command that an injected fault held back was not late.
  lock.is_proven = lock.is_proven || runs_script(command);
  const HolderPtr successor = std::exchange(sender->successor, nullptr);
  if (successor && use.key.sent.time_since_epoch().count() >= successor->granted_at) {
    Holder second = *successor;
    if (removes && owner == successor) {
      record(second, use.key, {.kind = Kind::key_deleted}, use.session.client);
    }
    report(use.lock, *sender, second, evidence);
  }
  return sender;
}

// Gives a new member to the holder with its token, who may have written it to other masters.
void LockMonitor::add_holder(const Use& use, const worlds::Member& member) {
  constexpr std::size_t kMaxHolders = 64;  // Most of these have let their leases expire.
  std::vector<HolderPtr>& holders = use.lock.second.holders;
  const std::string& token = worlds::identity_of(member);
  std::erase_if(holders, [](const HolderPtr& one) { return one->votes.empty(); });
  const auto same = std::ranges::find_if(holders, [&](const HolderPtr& one) {
    return one->token == token && (is_unique(token) || one->client == use.session.client);
  });

  // A token that returns after its lease has run out starts a new lease.
  const auto is_current = [this](const auto& vote) {
    return vote.second.until == 0 || vote.second.until > now();
  };
  HolderPtr holder;
  if (same != holders.end()) {
    if (std::ranges::any_of((*same)->votes, is_current)) holder = *same;
    (*same)->successor.reset();
    holders.erase(same);
  }
  if (!holder) {
    holder = std::make_shared<Holder>();
    static_cast<InferredLease&>(*holder) = {token, use.session.client, use.key.node, now()};
    holder->id = ++last_id_;
    holder->acquired_with = operation_of(use.command);
  }
  holders.insert(holders.begin(), holder);
  if (holders.size() > kMaxHolders) holders.pop_back();

  // From now on, the connection no longer points to earlier holders that used it.
  for (const HolderPtr& other : holders) {
    const auto vote = other->votes.find(use.group);
    if (vote != other->votes.end() && vote->second.client == use.session.client) {
      vote->second.client.reset();
    }
  }
  holder->votes[use.group].client = use.session.client;
  use.lock.second.copies[use.key.node].assign(member, holder->id);
  store(use, holder, Kind::key_set);
}

// Records that a command has set the holder's key or its TTL, which the reply will confirm. A key
// that has never had a TTL is no lock yet, as between SETNX and EXPIRE.
void LockMonitor::store(const Use& use, const HolderPtr& holder, Kind kind) {
  const Key& key = use.key;
  const Nanos ttl = frontend_->cluster().server(key.node).time_left(key.database, key.name).count();
  const bool has_ttl = key.new_deadline != history::kNoTtl;
  record(*holder, key, Event{.kind = kind}.set_deadline(key.new_deadline), holder->client);
  holder->releasing = false;
  if (holder->ttl == 0) holder->ttl = ttl;

  const Nanos until = has_ttl || !holder->holds ? now() + ttl : kNoExpiry;
  use.lock.second.expires = std::max(use.lock.second.expires, until);
  if (until > now()) use.session.answers.push_back({use.lock.first, holder, use.group, until});
}

// Stores an event of the holder's key, to explain a later overlap.
void LockMonitor::record(Holder& holder, const Key& key, Event event, ClientNumber client) {
  constexpr std::size_t kMaxEvents = 64;
  std::vector<ServerEvent>& events = holder.key_events;
  if (events.size() >= kMaxEvents) {  // Prefer to discard an old renewal.
    const auto middle = events.begin() + kMaxEvents / 2;
    const auto renewal = std::find_if(events.begin(), middle, [](const auto& old) {
      return old.event.is(Kind::key_ttl_changed);
    });
    events.erase(renewal == middle ? events.begin() : renewal);
  }

  event.at = now();
  event.node = key.node;
  events.push_back(explainer_.stamp(event, client));
}

// -- What each holder believes

// A release on one master ends the lease, even if the reply is lost. A later write can resume the
// lease, because the release then only cleaned up an earlier attempt with the same token.
void LockMonitor::release(Holder& holder, NodeId group) {
  holder.votes.erase(group);
  if (holder.holds) holder.ended_at = now();
  holder.holds = false;
  holder.releasing = true;
  holder.successor.reset();
}

// Updates the holder's lease, which runs while a quorum of its keys has TTL left.
void LockMonitor::deliver(const Answer& answer) {
  Holder& holder = *answer.holder;
  const auto lock = locks_.find(answer.lock);
  const auto vote = holder.votes.find(answer.group);
  if (lock == locks_.end() || vote == holder.votes.end()) return;
  vote->second.until = answer.until;
  if (answer.until == 0) holder.votes.erase(vote);

  std::vector<Nanos> ends(quorum_);
  for (const auto& [group, one] : holder.votes) ends.push_back(one.until);
  std::ranges::sort(ends, std::greater());
  const bool was_running = holder.holds && holder.until > now();
  if (ends[quorum_ - 1] > now() && !holder.releasing) {
    holder.until = ends[quorum_ - 1];
    if (!was_running) grant(*lock, answer.holder);
  } else if (holder.holds) {
    holder.holds = false;
    holder.ended_at = now();
    holder.successor.reset();
  }
}

// Starts the holder's lease. It overlaps each running lease, and succeeds those that have run out.
void LockMonitor::grant(Locks::value_type& lock, const HolderPtr& holder) {
  if (lock.second.is_shared) return;
  holder->holds = true;
  holder->granted_at = now();
  holder->ended_at = kNoExpiry;
  holder->successor.reset();
  ++lock.second.acquisitions;
  ++acquisitions_;

  for (const HolderPtr& other : lock.second.holders) {
    if (other == holder || !other->holds) continue;
    const bool is_reported =
        other->valid_until() > now() && report(lock, *other, *holder, Evidence::running_lease);
    if (!is_reported && !other->successor) other->successor = holder;
  }
}

// Reports an overlap and returns true, unless the key may be a cache entry.
bool LockMonitor::report(const Locks::value_type& lock, const Holder& first, const Holder& second,
                         Evidence evidence) {
  const auto& [key, database, scope] = lock.first;
  if (!lock.second.is_proven && (looks_like_data(first.token) || looks_like_data(second.token))) {
    skipped_.try_emplace("seems to store data; if it is a lock, name it with --keys", key);
    return false;
  }

  PossibleOverlap overlap{key, database, first, second, evidence, now()};
  explainer_.explain(overlap, quorum_);
  report_(overlap);
  return true;
}

// -- Replies

void LockMonitor::on_connect(const Connection& client, NodeId node) {
  sessions_[{node, client.session}].client = client.number();
  connected_.insert(client.number());
}

// A client learns nothing from a reply that is dropped or is an error.
void LockMonitor::on_reply(const Connection& client, NodeId node, const Reply& reply,
                           Delivery delivery) {
  const auto open = sessions_.find({node, client.session});
  if (open == sessions_.end()) return;  // Dropping the reply has reset the connection.
  Session& session = open->second;
  std::vector<Answer> answers = std::exchange(session.answers, {});
  if (reply.is_error() || delivery == Delivery::dropped) answers.clear();
  if (delivery == Delivery::delayed) return session.delayed.push_back(std::move(answers));
  for (const Answer& answer : answers) deliver(answer);
}

void LockMonitor::on_late_delivery(const Connection& client, NodeId node) {
  const auto session = sessions_.find({node, client.session});
  if (session == sessions_.end()) return;
  for (const Answer& answer : session->second.delayed.front()) deliver(answer);
  session->second.delayed.pop_front();
}

void LockMonitor::on_disconnect(const Connection& client, NodeId node) {
  sessions_.erase({node, client.session});
  connected_.erase(client.number());
}

}  // namespace holdfast::serve
