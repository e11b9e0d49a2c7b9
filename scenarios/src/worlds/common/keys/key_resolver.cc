// The resolver makes two passes. The first follows every key that clients write, and creates an
// Entry for each string, field or member that has an owner. The second keeps the events of the keys
// that turned out to store a lock.
//
// Add no further rules for guessing. A layout that key_probe.h finds unclear must declare its key.
#include "scenarios/src/worlds/common/keys/key_resolver.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "reports/check/thresholds.h"
#include "scenarios/src/worlds/common/keys/call_index.h"
#include "scenarios/src/worlds/common/keys/key_roles.h"

namespace holdfast::worlds {
namespace {

using history::ActorId;
using history::Call;
using history::Event;
using history::Kind;
using history::Nanos;
using history::NodeId;
using history::ResourceId;
using history::TokenId;
using EntryId = KeyOwners::Id;  // An index into the resolver's entries. 0 means none.
using Effect = KeyOwners::Effect;

constexpr Nanos kUnknownExpiry = -2;  // The checker's value for a deadline that it cannot know.
constexpr std::string_view kUnknownWriter =
    "has a key that any of several callers in one process may have set";

bool is_key_write(const Event& event) { return event.is_command() && event.changes_key(); }

class KeyResolver {
 public:
  KeyResolver(const RawKeys& raw, history::History& history)
      : raw_(raw), history_(history), keys_(raw.keys.size()), uses_(raw.keys.size()) {
    for (TokenId id = 1; id < history.tokens.size(); ++id) {
      if (calls_.use_of(id).reported) token_lengths_.insert(history.tokens[id].size());
    }
    for (history::LockSetup& lock : history.setup.locks) locks_[lock.resource] = &lock;
    for (const Event& event : history.events) {
      if (event.is(Kind::acquire_returned) && event.acquired()) {
        winners_.emplace(event.grant, event.token);
      }
    }
  }

  void run() {
    HOLDFAST_CHECK(std::ranges::is_sorted(history_.events, {}, &Event::at));
    const std::span<const Event> events = history_.events;
    for (std::size_t next = 0; next < events.size();) next += follow(events.subspan(next));

    for (const Win& win : wins_) choose_keys(win);
    for (const auto& [resource, lock] : locks_) choose_unacquired_key(resource);
    for (const Win& win : wins_) settle_token(win);
    for (const Entry& entry : entries_) check_owner(entry);
    write_events();
  }

 private:
  struct Key {
    ResourceId lock = 0;      // The lock on whose behalf a client first wrote the key.
    bool counts = false;      // Contenders change a count in it, as with INCR.
    bool has_marker = false;  // A release left another value in it, such as the next holder's name.
    bool chosen = false;      // It stores a lock.
    // A process added a member while one of its callers was releasing, and after the acquire of
    // another one was cancelled. Either may have written the member.
    bool has_unowned_member = false;
  };
  // One string, field or member on one node, from when it got its owner.
  struct Entry {
    ResourceId key = 0, lock = 0;
    TokenId token = 0;
    ActorId owner = 0;  // The client that wrote it, even if this is a replica's copy.
    history::GrantId grant = 0;
    bool timed = false;      // It came with a timestamp, which may be its expiry time.
    bool won = false;        // It was there when its owner's acquire succeeded.
    bool withdrawn = false;  // Its owner removed it.
    Nanos deadline = 0;      // In the latest event.
    Nanos lease_from = 0;    // Its owner's lease was counted from this time or later.
    EntryId overwrites = 0;
    EntryId original = 0;  // The entry that a client wrote, which is this one unless it is a copy.
    // The entry was added by a contender, beside the holder of an exclusive lock. It counts as mere
    // bookkeeping, such as a count of waiters, unless that contender later acquires the lock
    // without any other entry.
    bool is_note = false;
    bool is_ambiguous = false;  // Several callers in the owner's process may have written it.
    Nanos written_at = 0;
  };
  struct Translated {
    Event event;
    EntryId entry = 0;  // Set for a key event.
  };
  // A successful acquire, with the entries that may be its lock, the likeliest last.
  struct Win {
    std::size_t event = 0;  // An index into `translated_`.
    std::vector<EntryId> entries;
  };

  // Handles the first event, or all events of the same command. Returns their number.
  std::size_t follow(std::span<const Event> events) {
    const Event& first = events.front();
    if (!first.is_command()) {
      first.changes_key() ? follow_server(first) : follow_client(first);
      return 1;
    }

    const auto end = std::ranges::find_if(events, [&](const Event& event) {
      return !event.is_command() || is_key_write(event) != is_key_write(first) ||
             std::tie(event.at, event.node, event.actor) !=
                 std::tie(first.at, first.node, first.actor);
    });
    const std::span command(events.begin(), end);
    is_key_write(first) ? follow_writes(command) : follow_command(command);
    return command.size();
  }

  void follow_client(const Event& event) {
    translated_.push_back({event});
    if (event.is(Kind::renewal_sent)) extending_.insert(event.grant);
    if (event.is(Kind::renewed, Kind::renewal_failed)) extending_.erase(event.grant);
    if (event.changes_clock() && event.node != 0) server_clocks_differ_ = true;
    if (!event.is(Kind::acquire_returned) || !event.acquired()) return;

    winning_tokens_[event.grant] = event.token;

    // Find the entries that may be this acquire's lock. They include those that an earlier call of
    // the same process left behind, because the library may adopt them.
    Win& win = wins_.emplace_back(Win{translated_.size() - 1, {}});
    std::vector<EntryId>& written = written_[{process_of(event.actor), event.resource}];
    std::erase_if(written, [&](EntryId id) {
      const Entry& entry = entries_[id];
      return entry.withdrawn || (!existing_.contains(id) && !is_pending(entry, event.at));
    });
    constexpr std::ptrdiff_t kRecent = 256;  // Bounds the time if each call leaves a lasting key.
    written.erase(written.begin(), written.end() - std::min(std::ssize(written), kRecent));
    confirm_notes(written, event.grant);
    std::ranges::copy_if(written, std::back_inserter(win.entries),
                         [this](EntryId id) { return !entries_[id].is_note; });
    std::ranges::sort(win.entries, {},
                      [&](EntryId id) { return std::pair(entries_[id].grant == event.grant, id); });
    for (const EntryId id : written) entries_[id].won |= entries_[id].grant == event.grant;
  }

  // Promotes the winning acquire's notes (see Entry::is_note) to real entries, unless it has
  // another entry that can be its lock.
  void confirm_notes(const std::vector<EntryId>& written, history::GrantId winner) {
    const auto is_winners = [&](EntryId id) {
      return entries_[id].grant == winner && existing_.contains(id);
    };
    const auto is_other_proof = [&](EntryId id) {
      return is_winners(id) && !entries_[id].is_note && uses_[entries_[id].key].has_owner;
    };
    if (std::ranges::any_of(written, is_other_proof)) return;
    for (const EntryId id : written) {
      if (is_winners(id)) entries_[id].is_note = false;
    }
  }

  // Returns true if the acquire that wrote the entry had not returned before `at`.
  bool is_pending(const Entry& entry, Nanos at) const {
    const CallIndex::Phase phase = calls_.phase(entry.owner, entry.lock, at - 1);
    return phase.grant == entry.grant && phase.call == Call::acquire;
  }

  // Handles the expiry, loss or revival of a whole key.
  void follow_server(const Event& event) {
    if (event.is(Kind::key_revived)) return follow_write(event, true);
    for (const KeyOwners::Owned& owned : copy_of(event).clear()) end(owned.id, event);
  }

  // Handles the key writes of one command. Nobody sees a key in the middle of a script, so only the
  // last write to each key counts.
  void follow_writes(std::span<const Event> writes) {
    // By key: the last write, and whether any write stored a value.
    std::map<ResourceId, std::pair<const Event*, bool>> last;
    for (const Event& write : writes) {
      auto& [event, stored] = last[write.resource];
      event = &write;
      stored = stored || write.is(Kind::key_set);
    }
    for (const auto& [key, write] : last) follow_write(*write.first, write.second);
  }

  // Handles the command_executed events of one command, which has one for each key that it used.
  void follow_command(std::span<const Event> uses) {
    std::vector<ResourceId> occupied;
    for (Event event : uses) {
      const ResourceId key = event.resource;
      if (uses_[key].has_owner && !copy_of(event).owned().empty()) occupied.push_back(key);
      event.token = only_token(raw_.arguments[event.token]);
      translated_.push_back({event});
    }

    const Event& first = uses.front();
    const std::pair sender(first.actor, first.node);
    earlier_sent_[sender] = std::exchange(last_sent_[sender], first.sent_at());
    if (occupied.size() != 1 || std::ranges::any_of(uses, &Event::changed_key)) return;

    // The command changed nothing and met exactly one occupied key, so that key may have blocked an
    // acquire. Ignore a later command of the call that uses only this key: it may just look up the
    // holder.
    const Event attempt = by_sender(first, keys_[occupied[0]].lock, Call::acquire);
    const Nanos called = calls_.phase(attempt.actor, attempt.resource, first.sent_at()).from;
    const bool is_first = earlier_sent_[sender] < called || earlier_sent_[sender] == 0;
    const bool has_other_keys =
        std::ranges::count(uses, occupied[0], &Event::resource) < std::ssize(uses);
    if (attempt.call() == Call::acquire && (is_first || has_other_keys)) {
      uses_[occupied[0]].blocks = true;
    }
  }

  // Applies the key's new content to its entries, and gives a new member an owner.
  void follow_write(const Event& write, bool stored) {
    const bool deleted = write.is(Kind::key_deleted);
    KeyOwners& copy = copy_of(write);
    const KeyOwners::Write result =
        copy.write(deleted ? KeyContent() : raw_.contents[write.token], stored);
    const std::size_t known_entries = entries_.size();

    const bool has_part = !result.added.empty() ||
                          std::ranges::any_of(result.owned, [&](const KeyOwners::Change& change) {
                            return is_own(entries_[change.id], write);
                          });
    const bool only_ttl =
        result.added.empty() && std::ranges::all_of(result.owned, [](auto& change) {
          return change.effect == Effect::kept;
        });
    for (const KeyOwners::Change& change : result.owned) {
      if (change.effect == Effect::kept) follow_ttl(change.id, write, has_part, only_ttl);
      if (change.effect == Effect::rewritten) follow_rewrite(change, write);
      if (change.effect == Effect::removed) follow_removal(change.id, change.before, write);
    }

    if (write.actor == 0) {
      for (const Member& member : result.added) add_copy(member, write, 0);
    } else if (!result.added.empty() && entries_.size() == known_entries) {
      follow_addition(result.added, write);
    }
  }

  // Gives one of the added members to the writer, unless it is releasing or already holds the key.
  void follow_addition(const std::vector<Member>& added, const Event& write) {
    const auto named =
        std::ranges::find_if(added, [this](auto& one) { return token_in(one) != 0; });
    const Member& member = named == added.end() ? added.front() : *named;
    const Event command = by_sender(write, lock_of(write, member), Call::acquire, token_in(member));
    if (command.resource == 0) return;
    if (command.call() == Call::release) {
      keys_[write.resource].has_unowned_member |= calls_.may_be_from_cancelled_acquire(command);
      return;
    }

    const auto is_senders = [&](const KeyOwners::Owned& owned) {
      return entries_[owned.id].grant == command.grant;
    };
    if (command.call() != Call::acquire &&
        std::ranges::any_of(copy_of(write).owned(), is_senders)) {
      return;
    }
    const auto is_timed = [](const Member& one) { return has_timestamp(one.value); };
    const auto is_holders = [&](const KeyOwners::Owned& owned) {
      const Entry& other = entries_[owned.id];
      return other.lock == command.resource && !other.is_note && !is_own(other, write);
    };
    const bool is_note = !locks_.at(command.resource)->is_shared() &&
                         std::ranges::any_of(copy_of(write).owned(), is_holders);
    add(member, write, command, std::ranges::any_of(added, is_timed), 0);
    entries_.back().is_note = is_note;
  }

  // Returns true if the entry's owner sent the write on behalf of that entry. A lost reply can
  // leave a member in a shared lock, which the owner's later attempts and leases know nothing
  // about.
  bool is_current(EntryId id, const Event& write) {
    const Entry& entry = entries_[id];
    const TokenId winner = winning_tokens_[entry.grant];
    const auto rank = [&](EntryId one) { return std::pair(entries_[one].token == winner, one); };
    const auto replaces = [&](const KeyOwners::Owned& other) {
      return rank(other.id) > rank(id) && entries_[other.id].grant == entry.grant;
    };
    return by_owner(write, entry).grant == entry.grant &&
           std::ranges::none_of(copy_of(write).owned(), replaces);
  }

  // Handles an entry whose key may have a new TTL. The members of a collection share one TTL, so
  // any client that owns a member, or may own one, is entitled to set it.
  void follow_ttl(EntryId id, const Event& write, bool writer_has_part, bool only_ttl) {
    Entry& entry = entries_[id];
    const bool is_shared =
        locks_.at(entry.lock)->is_shared() && !is_string(copy_of(write).owned().front().member);
    const bool own = is_own(entry, write) && (!is_shared || (only_ttl && is_current(id, write)));
    const auto is_other_callers = [&](const KeyOwners::Owned& other) {
      return entries_[other.id].owner != entry.owner && is_own(entries_[other.id], write);
    };
    if (own && is_shared && std::ranges::any_of(copy_of(write).owned(), is_other_callers)) {
      add_gap(entry.lock, "has several holders in one process, whose renewals look alike");
    }
    if (own) entry.lease_from = std::max(entry.lease_from, previous_send(write));
    if (own && write.deadline() != history::kNoTtl) uses_[entry.key].expires = true;
    if (own && outlasts_lease(entry, write)) uses_[entry.key].outlasts = true;
    if (deadline_of(entry, write) == entry.deadline) return;

    Event command = own ? by_owner(write, entry) : by_sender(write, entry.lock, Call::lease);
    const bool is_entitled = writer_has_part || entry.timed || is_shared;
    if (!own && is_entitled && !is_string(copy_of(write).owned().front().member)) {
      command = {.at = write.at, .kind = write.kind, .node = write.node};
    }
    emit(id, Kind::key_ttl_changed, command, deadline_of(entry, write));
  }

  // Returns true if another caller in the owner's process has stored a string in its acquire.
  // Without a record of the sender, that is known only for an expiry time that is over: an owner
  // that is only working, and has no watchdog, sends nothing.
  bool is_from_neighbour(const Entry& entry, const Member& member, const Event& write) {
    if (write.caller != 0 && write.sent_by == history::SentBy::acquire && is_string(member)) {
      return write.caller != entry.owner;
    }
    const history::LockSetup& lock = *locks_.at(entry.lock);
    if (!entry.timed || lock.watchdog || write.at < entry.lease_from + lock.ttl ||
        extending_.contains(entry.grant)) {
      return false;
    }
    return by_owner(write, entry).call() == Call::lease &&
           by_sender(write, entry.lock, Call::acquire).call() == Call::acquire;
  }

  // Handles a new value of an owned string or member. It keeps its owner, or gets a new one.
  void follow_rewrite(const KeyOwners::Change& change, const Event& write) {
    const Member& member = change.after;
    if (write.actor == 0) return add_copy(member, write, change.id);

    const Entry entry = entries_[change.id];
    if (entry.is_note) return;
    const bool own = is_own(entry, write) && !is_from_neighbour(entry, member, write);
    const TokenId token = token_in(member);
    Event command = by_owner(write, entry);
    if (!own || command.call() == Call::background || (token != 0 && token != entry.token)) {
      command = by_sender(write, entry.lock, Call::acquire, token);
    }
    if (!own && is_count(change.before.value) && is_count(member.value) &&
        member != change.before) {
      keys_[entry.key].counts = true;
    }

    // A release may overwrite the owner with a value that means "free", or count down to 0. Writing
    // the sender's own token does not mean "free": it comes from a last renewal that races with the
    // release.
    const bool is_takeover = !own && token != 0 && token == winning_tokens_[command.grant];
    const bool renamed =
        identity_of(member) != identity_of(change.before) && token != entry.token && !is_takeover;
    if (command.call() == Call::release && (renamed || member.value == "0")) {
      keys_[entry.key].has_marker = true;
      copy_of(write).disown(change.id);
      return follow_removal(change.id, change.before, write);
    }

    const bool is_new_attempt = command.call() == Call::acquire && command.grant != entry.grant;
    if (!own || is_new_attempt || (token != 0 && token != entry.token)) {
      const bool expired = !own && expire_by_lease(change.id, change.before, write);
      if (!own && !expired) uses_[entry.key].overwritten = true;
      const bool timed = is_string(member) ? has_timestamp(member.value) : entry.timed;
      return add(member, write, command, timed, expired ? 0 : change.id);
    }

    // The owner updates its own entry. A mere change of a hold count needs no event.
    entries_[change.id].lease_from = std::max(entry.lease_from, previous_send(write));
    origins_[{entry.key, member.name, member.value}] = change.id;
    const Nanos deadline = deadline_of(entry, write);
    if (deadline != entry.deadline || entry.timed || command.call() == Call::acquire) {
      emit(change.id, Kind::key_set, command, deadline);
    }
  }

  void follow_removal(EntryId id, const Member& member, const Event& write) {
    Entry& entry = entries_[id];
    const bool own = is_own(entry, write);
    if (write.actor != 0) {
      // Check for an expiry if a contender removed the entry. That may also be another acquire call
      // of the owner, or another caller in its process.
      const auto is_by_other = [&](Call call) {
        const Event command = by_sender(write, entry.lock, call);
        return command.call() == call && command.actor != entry.owner;
      };
      const bool by_contender = !own || by_owner(write, entry).grant != entry.grant ||
                                is_by_other(Call::acquire) || is_by_other(Call::release);
      if (by_contender && expire_by_lease(id, member, write)) return;
    }

    // If the sender is unknown, the release of another client in the owner's process may be what
    // removed a holder's key. If it was delayed, it may have been sent before the owner asked for
    // the lock.
    Event command = by_sender(write, entry.lock, Call::release);
    const bool is_from_other_caller = write.caller != 0 && write.caller != entry.owner;
    if (own && !is_from_other_caller) {
      const Event owners = by_owner(write, entry);
      const bool is_winning =
          owners.call() == Call::acquire && winners_.contains({entry.grant, entry.token});
      const bool needs_key = owners.call() == Call::lease || is_winning;
      const bool predates_key = owners.grant != entry.grant && owners.call() != Call::release;
      if (!(needs_key || predates_key) || command.call() != Call::release) command = owners;
    }

    entry.withdrawn = own;
    if (entry.won && write.actor != 0) uses_[entry.key].released = true;
    command.kind = Kind::key_deleted;
    command.raw_a = 0;
    end(id, command);
  }

  // Redis cannot expire a single member, or a key whose expiry time is stored in its value, so
  // other clients remove those. Records such a removal as an expiry, and returns true, if the
  // owner's lease may have been over, in true time or by a server's wrong clock.
  bool expire_by_lease(EntryId id, const Member& member, const Event& write) {
    const Entry& entry = entries_[id];
    HOLDFAST_CHECK(id != 0 && write.actor != 0);
    const history::LockSetup& lock = *locks_.at(entry.lock);
    if (!entry.timed && (is_string(member) || !lock.is_shared())) return false;

    // A string with a TTL is expired by Redis, so another client's release of it is a real
    // deletion.
    const bool is_foreign_release =
        !is_own(entry, write) &&
        calls_.phase(write.actor, entry.lock, write.sent_at()).call == Call::release;
    if (is_string(member) && entry.deadline >= 0 && is_foreign_release) return false;

    const bool is_over = write.at + check::kExpiryResolution >= entry.lease_from + lock.ttl;
    const bool looks_over = server_clocks_differ_ && (!is_string(member) || entry.deadline < 0);
    if (!is_over && !looks_over) return false;
    end(id, {.at = write.at, .kind = Kind::key_expired, .node = write.node});
    return true;
  }

  // Creates the entry for a member that a client wrote. `command` is `write` with its sender.
  void add(const Member& member, const Event& write, const Event& command, bool timed,
           EntryId overwrites) {
    const auto id = static_cast<EntryId>(entries_.size());
    const Nanos called = calls_.phase(command.actor, command.resource, write.sent_at()).from;
    Entry entry{write.resource, command.resource, token_in(member), command.actor, command.grant};
    if (entry.token == 0) {
      entry.token = history_.tokens.intern(history::token_text(identity_of(member)));
    }
    entry.timed = timed;
    entry.written_at = write.at;
    entry.is_ambiguous = calls_.owner(command, Call::acquire).is_ambiguous;
    if (entry.is_ambiguous && command.call() == Call::acquire) ambiguous_.insert(entry.lock);
    // The lease may count from a timestamp that is as old as the previous command: an EVALSHA may
    // have waited for the connection and then failed with NOSCRIPT. For a shared lock, go back one
    // more command, because its waiters also prune expired members at every attempt.
    const bool is_shared = locks_.at(entry.lock)->is_shared();
    entry.lease_from = std::max(
        called, is_shared ? earlier_sent_[{write.actor, write.node}] : previous_send(write));
    entry.overwrites = overwrites;
    entry.original = id;
    entries_.push_back(entry);

    KeyUse& use = uses_[entry.key];
    use.has_owner = use.has_owner || !is_count(identity_of(member));
    use.expires = use.expires || timed || write.deadline() != history::kNoTtl;
    use.outlasts = use.outlasts || outlasts_lease(entry, write);
    written_[{process_of(entry.owner), entry.lock}].push_back(id);
    origins_[{entry.key, member.name, member.value}] = id;
    begin(id, member, write, command);
  }

  // Creates the entry for a member that replication, a restart or a clock jump brought to a node.
  // It has the owner of the latest equal member that a client wrote, or none.
  void add_copy(const Member& member, const Event& write, EntryId overwrites) {
    const auto origin = origins_.find({write.resource, member.name, member.value});
    if (origin == origins_.end()) {
      copy_of(write).disown(overwrites);
      if (overwrites != 0) follow_removal(overwrites, member, write);
      return;
    }

    Entry entry = entries_[origin->second];
    entry.overwrites = overwrites;
    entries_.push_back(entry);
    begin(static_cast<EntryId>(entries_.size() - 1), member, write, write);
  }

  void begin(EntryId id, const Member& member, const Event& write, const Event& command) {
    copy_of(write).assign(member, id);
    existing_.erase(entries_[id].overwrites);
    existing_.insert(id);
    const Kind kind = write.is(Kind::key_revived) ? Kind::key_revived : Kind::key_set;
    emit(id, kind, command, deadline_of(entries_[id], write));
  }

  void end(EntryId id, const Event& event) {
    existing_.erase(id);
    translated_.push_back({event, id});
  }

  void emit(EntryId id, Kind kind, Event event, Nanos deadline) {
    event.kind = kind;
    entries_[id].deadline = deadline;
    translated_.push_back({event.set_deadline(deadline), id});
  }

  // Returns the key's deadline. For a member with a timestamp, the key may have no TTL or a
  // generous one, because the timestamp ends the lease.
  Nanos deadline_of(const Entry& entry, const Event& write) {
    const Nanos deadline = write.deadline();
    if (!entry.timed || is_string(raw_.contents[write.token].front())) return deadline;
    return deadline == history::kNoTtl || outlasts_lease(entry, write) ? kUnknownExpiry : deadline;
  }

  bool outlasts_lease(const Entry& entry, const Event& write) const {
    const Nanos ttl = locks_.at(entry.lock)->ttl;
    return write.deadline() - write.at > ttl + check::largest_ttl_margin(ttl);
  }

  // Returns when the process sent its previous command to the node. A timestamp in `write` may be
  // that old, if the library repeats or queues the command.
  Nanos previous_send(const Event& write) { return last_sent_[{write.actor, write.node}]; }

  ActorId process_of(ActorId client) const { return history_.setup.process_of(client); }
  bool is_own(const Entry& entry, const Event& write) const {
    return write.actor != 0 && write.actor == process_of(entry.owner);
  }
  KeyOwners& copy_of(const Event& event) { return copies_[{event.node, event.resource}]; }

  // These two return `command` with its lock, and with the client and the call that sent it.
  Event by_owner(Event command, const Entry& entry) const {
    command.resource = entry.lock;
    calls_.attribute(command, {entry.owner});
    return command;
  }
  Event by_sender(Event command, ResourceId lock, Call likely, TokenId token = 0) {
    command.resource = lock;
    command.token = token;
    if (command.actor == 0 || lock == 0) return command;

    calls_.attribute(command, calls_.owner(command, likely));
    return command;
  }

  // Returns the lock on whose behalf a client wrote the member, or 0 if it has not asked for any.
  ResourceId lock_of(const Event& write, const Member& member) {
    ResourceId& lock = keys_[write.resource].lock;
    const std::string_view key = key_name(write.resource);
    if (lock == 0) lock = raw_.lock_at(key);
    if (lock == 0) lock = calls_.use_of(token_in(member)).lock;
    if (lock == 0) lock = lock_named_in(key);
    if (lock == 0) lock = calls_.latest_lock(write.actor, write.sent_at());

    // One hash may have a field for each lock.
    const auto field = static_cast<ResourceId>(history_.resources.find(member.name));
    return locks_.contains(field) && lock_named_in(key) == 0 ? field : lock;
  }

  // Returns the lock whose name ends last in the key, as "b" does in "a:b", or 0.
  ResourceId lock_named_in(std::string_view key) const {
    std::tuple<std::size_t, std::size_t, ResourceId> best;
    for (const auto& [resource, lock] : locks_) {
      const std::string& name = history_.resources[resource];
      const std::size_t at = key.rfind(name);
      if (at == key.npos || !is_whole_word(key, at, name.size())) continue;
      best = std::max(best, {at + name.size(), name.size(), resource});
    }
    return std::get<2>(best);
  }

  std::string_view key_name(ResourceId key) const {
    const std::string_view entry = raw_.keys[key];
    return entry.substr(entry.find(' ') + 1);
  }

  TokenId token_in(const Member& member) const {
    const TokenId in_name = only_token(history::token_text(member.name));
    return in_name != 0 ? in_name : only_token(history::token_text(identity_of(member)));
  }

  // Returns the reported token in `text`, or 0 if there are none or several. A short token could
  // occur by chance, so it must be a whole word.
  TokenId only_token(std::string text) const {
    constexpr std::size_t kUnmistakableLength = 16;
    TokenId only = 0;
    for (const std::size_t length : token_lengths_) {
      for (std::size_t at = 0; at + length <= text.size(); ++at) {
        if (length < kUnmistakableLength && !is_whole_word(text, at, length)) continue;
        const TokenId found = history_.tokens.find(std::string_view(text).substr(at, length));
        if (!calls_.use_of(found).reported) continue;
        if (only != 0 && only != found) return 0;
        only = found;
        text.replace(at, length, length, ' ');  // A shorter token may be a part of this one.
      }
    }
    return only;
  }

  // -- The second pass

  std::vector<ResourceId> keys_of(const std::vector<EntryId>& entries) const {
    std::set<ResourceId> keys;
    for (const EntryId id : entries) keys.insert(entries_[id].key);
    return {keys.begin(), keys.end()};
  }

  void choose(ResourceId key, ResourceId lock) {
    if (keys_[key].counts) add_gap(lock, "has no identifiable owner; store a token in its key");
    if (keys_[key].has_unowned_member) add_gap(lock, kUnknownWriter);
    keys_[key].chosen = true;
    std::vector<std::string>& names = locks_.at(lock)->keys;
    if (std::ranges::count(names, key_name(key)) == 0) names.emplace_back(key_name(key));
  }

  void choose_keys(const Win& win) {
    const ResourceId lock = translated_[win.event].event.resource;

    // Another caller's entry in a queue, or the permit of an unanswered attempt, can look like the
    // winner's entry. If some entry has the winner's token, drop the doubtful others.
    const Event& acquired = translated_[win.event].event;
    const auto has_token = [&](EntryId id) { return entries_[id].token == acquired.token; };
    std::set<Nanos> proven;
    for (const EntryId id : win.entries | std::views::filter(has_token)) {
      proven.insert(entries_[id].written_at);
    }
    std::vector<EntryId> entries = win.entries;
    std::erase_if(entries, [&](EntryId id) {
      const Entry& entry = entries_[id];
      const bool is_doubtful =
          entry.is_ambiguous || entry.grant != acquired.grant || locks_.at(lock)->is_shared();
      const bool is_anothers = !has_token(id) && calls_.use_of(entry.token).reported;
      return !proven.empty() &&
             (is_anothers || (is_doubtful && !proven.contains(entry.written_at)));
    });

    const bool are_declared = locks_.at(lock)->keys_needed > 1;
    const std::vector<ResourceId> written = keys_of(entries);
    for (const ResourceId key : are_declared ? written : lock_keys_among(written, uses_)) {
      choose(key, lock);
    }
  }

  // If no successful acquire revealed the lock's key, chooses the best-ranked key that was written
  // for the lock, provided that there is no tie.
  void choose_unacquired_key(ResourceId lock) {
    if (!locks_.at(lock)->keys.empty()) return;
    std::vector<EntryId> entries;
    for (EntryId id = 1; id < entries_.size(); ++id) {
      if (entries_[id].lock == lock) entries.push_back(id);
    }
    const std::vector<ResourceId> keys = lock_keys_among(keys_of(entries), uses_);
    if (keys.size() == 1) choose(keys.front(), lock);
  }

  // Gives a driver's acquire the token of its key, so that it does not matter whether the driver
  // reported one. Records a gap if the lock may work in a way that its keys do not show.
  void settle_token(const Win& win) {
    Event& acquired = translated_[win.event].event;
    const history::LockSetup& lock = *locks_.at(acquired.resource);
    std::vector<EntryId> entries = win.entries;
    std::erase_if(entries, [this](EntryId id) { return !keys_[entries_[id].key].chosen; });

    // If the winner has no entry, the lock may have been handed over without a write. Signs of that
    // are a marker left by a release, or a permanent flag, as when the lock is a token in a list
    // and the flag says that the list was created.
    bool is_passed_on = false;
    for (std::size_t key = 1; entries.empty() && key < keys_.size(); ++key) {
      const bool is_flag = !uses_[key].released && !uses_[key].has_owner && !uses_[key].expires;
      is_passed_on |= keys_[key].chosen && keys_[key].lock == lock.resource &&
                      (keys_[key].has_marker || is_flag);
    }
    if (lock.keys.empty()) {
      add_gap(lock.resource,
              fmt::format("was acquired, but its key was not found; {}", kDeclareKey));
    } else if (is_passed_on) {
      add_gap(lock.resource, "may be handed from one holder to the next without a write");
    }
    if (lock.is_shared() && ambiguous_.contains(lock.resource)) {
      add_gap(lock.resource, "has several holders in one process; report each one's token");
    } else if (lock.keys.size() > 1 && ambiguous_.contains(lock.resource)) {
      add_gap(lock.resource,
              fmt::format("has several keys that callers in one process write; {}", kDeclareKey));
    }

    const auto has_token = [&](EntryId id) { return entries_[id].token == acquired.token; };
    if (entries.empty() || std::ranges::any_of(entries, has_token)) return;
    if (history_.setup.claims_of(acquired.actor).records_requests) return;
    acquired.token = entries_[entries.back()].token;
  }

  // Records a gap in the evidence if it is unknown which caller wrote a key. The checker would
  // otherwise blame one of them for whatever became of the key.
  void check_owner(const Entry& entry) {
    const bool has_own_token = calls_.use_of(entry.token).client != 0;
    if (entry.is_ambiguous && !entry.is_note && !has_own_token && keys_[entry.key].chosen) {
      add_gap(entry.lock, kUnknownWriter);
    }
  }

  // Rewrites the history with the events of the chosen keys, in terms of locks and tokens.
  void write_events() {
    history_.events.clear();
    for (auto [event, id] : translated_) {
      if (event.is(Kind::command_executed)) {
        const Key& key = keys_[event.resource];
        if (!key.chosen) continue;
        event = by_sender(event, key.lock, event.changed_key() ? Call::release : Call::acquire,
                          event.token);
      } else if (id != 0) {
        if (!keys_[entries_[id].key].chosen || entries_[entries_[id].original].is_note) continue;
        event.resource = entries_[id].lock;
        event.token = entries_[id].token;
        event.set_entry(number_of(id, event));
      }
      event.seq = static_cast<std::uint32_t>(history_.events.size());
      history_.events.push_back(event);
    }
  }

  // Returns the entry's number on its node: that of the entry that it overwrites, or else the
  // lowest free one. Frees the number if the event removes the entry.
  std::uint8_t number_of(EntryId id, const Event& event) {
    std::vector<EntryId>& numbered = numbered_[{event.node, event.resource}];
    auto place = std::ranges::find(numbered, id);
    if (place == numbered.end()) place = std::ranges::find(numbered, entries_[id].overwrites);
    if (place == numbered.end()) place = numbered.insert(place, id);

    *place = event.is(Kind::key_deleted, Kind::key_expired, Kind::key_dropped) ? 0 : id;
    const auto number = place - numbered.begin();
    if (number > UINT8_MAX) add_gap(event.resource, "has more than 256 owners at once");
    return static_cast<std::uint8_t>(number);
  }

  void add_gap(ResourceId lock, std::string_view problem) {
    history_.setup.evidence.add_key_gap(
        fmt::format("the lock \"{}\" {}", history_.resources[lock], problem));
  }

  const RawKeys& raw_;
  history::History& history_;
  const CallIndex calls_{history_};
  std::map<ResourceId, history::LockSetup*> locks_;
  std::set<std::size_t, std::greater<>> token_lengths_;

  std::vector<Key> keys_;  // This and `uses_` are indexed by key id.
  std::vector<KeyUse> uses_;
  std::map<std::pair<NodeId, ResourceId>, KeyOwners> copies_;  // By node and key id.
  std::vector<Entry> entries_{Entry()};
  std::set<EntryId> existing_;
  std::set<history::GrantId> extending_;
  std::map<history::GrantId, TokenId> winning_tokens_;      // 0 if the lock reports none.
  std::set<std::pair<history::GrantId, TokenId>> winners_;  // Of the whole run.
  // The entries that each process wrote for each lock, as long as an acquire may win with them.
  std::map<std::pair<ActorId, ResourceId>, std::vector<EntryId>> written_;
  // The entry that a client last wrote with each key id, name and value.
  std::map<std::tuple<ResourceId, std::string, std::string>, EntryId> origins_;
  // When each process sent its last command to each node, and the one before that.
  std::map<std::pair<ActorId, NodeId>, Nanos> last_sent_, earlier_sent_;
  std::set<ResourceId> ambiguous_;  // Locks with a key whose owner within its process is a guess.
  bool server_clocks_differ_ = false;

  std::vector<Translated> translated_;
  std::vector<Win> wins_;
  std::map<std::pair<NodeId, ResourceId>, std::vector<EntryId>> numbered_;  // By node and lock.
};

}  // namespace

void resolve_keys(const RawKeys& raw, history::History& history) {
  KeyResolver(raw, history).run();
}

}  // namespace holdfast::worlds
