#include "scenarios/serve/lock_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::serve {
namespace {

// A string's value; of a hash its only field, for it is the holder that a lock has there.
std::string_view holder_of(const sim::ServerObserver::Key& key) {
  return key.value.empty() ? key.field : key.value;
}

// What a command set and then removed itself nobody has had.
void forget_undone(std::vector<KeyChange>& changes) {
  if (changes.size() == 1) return;
  std::set<std::pair<KeyName, std::string>> removed;
  std::vector<KeyChange> kept;
  for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
    const bool sets = change->kind == KeyChange::Kind::set;
    const bool removes = !sets && change->kind != KeyChange::Kind::ttl;
    if (sets && removed.contains({change->name, change->holder})) continue;
    if (removes) removed.insert({change->name, change->holder});
    kept.push_back(std::move(*change));
  }
  std::reverse(kept.begin(), kept.end());
  changes = std::move(kept);
}

}  // namespace

void LockMonitor::attach(TcpFrontend& frontend) {
  frontend_ = &frontend;
  signs_.resize(frontend.cluster().size());
}

OverlapDetector& LockMonitor::detector(int database) {
  return detectors_.try_emplace(database, quorum_).first->second;
}

// -- what is looked at

// Elsewhere, as on a replica, only what somebody claims.
std::uint16_t LockMonitor::watch_in(NodeId node, int database, std::string_view key) {
  if (frontend_ == nullptr || node > signs_.size()) return 0;
  return signs_[node - 1U].looks() || detector(database).knows(key) ? 1 : 0;
}

void LockMonitor::command_begins(NodeId node, const Command& command) {
  if (node <= signs_.size()) signs_[node - 1U].begins(command);
}

void LockMonitor::command_ended(const Ended& ended) {
  if (ended.node > signs_.size()) return;
  LockPatternDetector& signs = signs_[ended.node - 1U];
  signs.ended(ended);
  if (ended.origin == Ended::Origin::script) return;
  if (runs_script(ended.command)) note_lost(ended);
  note_gone(ended);
  if (ended.origin != Ended::Origin::client) return;
  std::vector<KeyChange> changes = signs.take();
  if (changes.empty()) return;
  if (!open_.contains({ended.node, ended.session})) {  // what had arrived before it left
    return tell(std::move(changes), 0, ended.node, Delivery::dropped);
  }
  unanswered_.push_back({ended.node, ended.session, std::move(changes)});
}

// Whoever deletes or renews a lock by its key alone may find it gone.
void LockMonitor::note_gone(const Ended& ended) {
  const auto found = detectors_.find(ended.database);
  if (found == detectors_.end()) return;
  const Command& command = ended.command;
  const auto is = [&command](std::string_view word) {
    return sim::redis::equals_lowercase(command[0], word);
  };
  const bool deletes = is("del") || is("unlink");
  const bool renews = is("expire") || is("pexpire");
  if (!deletes && !renews) return;
  const std::size_t end = deletes ? command.size() : std::min<std::size_t>(command.size(), 2);
  for (std::size_t i = 1; i < end; ++i) {
    if (!found->second.knows(command[i]) || !leads(ended.node)) continue;
    if (frontend_->cluster().server(ended.node).has(ended.database, command[i])) continue;
    signs_[ended.node - 1U].changed({deletes ? KeyChange::Kind::deleted : KeyChange::Kind::missed,
                                     {ended.database, std::string(command[i])}});
  }
}

// A script that names a holder who has the key no more has released it, or has told its client so.
void LockMonitor::note_lost(const Ended& ended) {
  const Command& command = ended.command;
  const auto keys = sim::redis::parse_integer(command[2]);
  if (!keys || *keys < 1 || *keys > static_cast<std::int64_t>(command.size()) - 3) return;
  const std::size_t behind = 3 + static_cast<std::size_t>(*keys);
  const OverlapDetector& leases = detector(ended.database);
  for (std::size_t i = 3; i < behind; ++i) {
    if (!leads(ended.node) || !leases.knows(command[i])) continue;
    for (std::size_t at = behind; at < command.size(); ++at) {
      const std::string_view holder = command[at];
      if (!leases.lives(root(ended.node), command[i], holder, now())) continue;
      sim::RedisServer& server = frontend_->cluster().server(ended.node);
      if (server.is_held_by(holder, ended.database, command[i])) continue;
      signs_[ended.node - 1U].changed({KeyChange::Kind::let_go,
                                       {ended.database, std::string(command[i])},
                                       std::string(holder)});
    }
  }
}

// -- what the servers do

// The client counts the TTL that it asked for on its own clock: true time, however the node's clock
// runs.
Nanos LockMonitor::promised_until(const Key& key) const {
  if (key.deadline == -1) return -1;
  const sim::RedisServer& server = frontend_->cluster().server(key.node);
  if (key.deadline < 0) return now() + server.time_left(key.database, key.name).count();
  const std::int64_t ppm = server.wall().rate_ppm();
  const Nanos left = key.deadline - now();
  return now() + left + left / 1'000'000 * ppm;
}

void LockMonitor::note(const Key& key, std::string_view holder, KeyChange::Kind kind,
                       bool is_renamed) {
  if (key.actor == 0 || key.node > signs_.size()) return;
  signs_[key.node - 1U].changed({kind,
                                 {key.database, std::string(key.name)},
                                 std::string(holder),
                                 promised_until(key),
                                 is_renamed});
}

// Over a live value: the holder's own doing, as far as can be known. A new holder takes it over
// only from one who had it as a lock.
void LockMonitor::key_set(const Key& key, std::string_view previous) {
  if (key.actor == 0 || frontend_ == nullptr) return;
  const std::string_view holder = holder_of(key);
  const OverlapDetector& leases = detector(key.database);
  const auto lives = [&](std::string_view who) {
    return leases.lives(root(key.node), key.name, who, now());
  };
  const bool is_again = previous.empty() ? !key.field.empty() && lives(holder) : previous == holder;
  if (is_again) return note(key, holder, KeyChange::Kind::ttl);
  const bool had_lock = !previous.empty() && lives(previous);
  if (had_lock) note(key, previous, KeyChange::Kind::let_go);
  if (previous.empty() || had_lock) note(key, holder, KeyChange::Kind::set, had_lock);
}
void LockMonitor::key_ttl_changed(const Key& key) {
  note(key, holder_of(key), KeyChange::Kind::ttl);
}
void LockMonitor::key_deleted(const Key& key) {
  note(key, holder_of(key), KeyChange::Kind::deleted);
}

void LockMonitor::lost(const Key& key, const std::string& why) {
  if (!leads(key.node)) return;
  without_ttl_.erase({root(key.node), {key.database, std::string(key.name)}});
  detector(key.database).lost(root(key.node), key.name, holder_of(key), now(), why);
}

void LockMonitor::key_expired(const Key& key) {
  if (frontend_ == nullptr) return;
  lost(key, "its TTL was over by the clock of " + frontend_->cluster().name(key.node));
}

void LockMonitor::key_dropped(const Key& key, history::DropCause cause) {
  if (frontend_ == nullptr) return;
  const std::string& node = frontend_->cluster().name(key.node);
  switch (cause) {
    case history::DropCause::flush:
      return lost(key, node + " was flushed");
    case history::DropCause::evict:
      return lost(key, node + " evicted it");
    case history::DropCause::restart:
      return lost(key, node + " went down");
    default:
      return lost(key, node + " dropped it for its new master's data");
  }
}

void LockMonitor::promoted(NodeId node) {
  const sim::RedisServer& server = frontend_->cluster().server(node);
  for (auto& [database, leases] : detectors_) {
    for (const InferredLease& lease : leases.living(root(node), now())) {
      if (server.is_held_by(lease.token, database, lease.key)) continue;
      leases.lost(lease.master, lease.key, lease.token, now(),
                  frontend_->cluster().name(node) + " did not have it when it was promoted");
    }
  }
}

// -- what clients are told

// Of earlier commands of this client nobody was told: CLIENT REPLY SKIP.
void LockMonitor::answered(const Connection& client, NodeId node, const Reply& reply,
                           Delivery told) {
  if (told == Delivery::delayed) late_[client.number()].emplace_back();
  if (unanswered_.empty()) return;
  const auto is_its = [&](const Unanswered& one) {
    return one.node == node && one.session == client.session;
  };
  if (reply.is_error()) told = Delivery::dropped;
  auto next = std::find_if(unanswered_.begin(), unanswered_.end(), is_its);
  while (next != unanswered_.end()) {
    std::vector<KeyChange> changes = std::move(next->changes);
    unanswered_.erase(next);
    next = std::find_if(unanswered_.begin(), unanswered_.end(), is_its);
    const bool is_last = next == unanswered_.end();
    tell(std::move(changes), client.number(), node, is_last ? told : Delivery::dropped);
  }
}

void LockMonitor::told_late(const Connection& client, NodeId) {
  const auto found = late_.find(client.number());
  if (found == late_.end()) return;
  std::vector<InferredLease> leases = std::move(found->second.front());
  found->second.pop_front();
  if (found->second.empty()) late_.erase(found);
  for (InferredLease& lease : leases) {
    lease.told = now();
    OverlapDetector& claimed = detector(lease.database);
    if (lease.renews) {
      report(claimed.renewed(lease));
    } else {
      note_acquired(lease, claimed.told(lease));
    }
  }
}

void LockMonitor::opened(const Connection& client, NodeId node) {
  open_.insert({node, client.session});
}

void LockMonitor::left(const Connection& client, NodeId node) {
  answered(client, node, Reply(), Delivery::dropped);
  if (const auto late = late_.extract(client.number())) {
    for (const auto& leases : late.mapped()) {
      for (const InferredLease& lease : leases) {
        if (!lease.renews) detector(lease.database).never_told(lease);
      }
    }
  }
  open_.erase({node, client.session});
  signs_[node - 1U].left(client.session);
}

void LockMonitor::tell(std::vector<KeyChange> changes, ClientNumber client, NodeId node,
                       Delivery told) {
  forget_undone(changes);
  for (const KeyChange& change : changes) apply(change, client, node, told);
}

void LockMonitor::note_acquired(const InferredLease& lease,
                                const std::optional<PossibleOverlap>& overlap) {
  if (detector(lease.database).completes(lease)) ++acquisitions_;
  report(overlap);
}

void LockMonitor::report(const std::optional<PossibleOverlap>& overlap) {
  if (overlap) report_(*overlap);
}

// Whom no answer reaches counts on the time that he knew of.
void LockMonitor::renew(InferredLease lease, Delivery told) {
  if (lease.until < 0) lease.until = kForGood;  // PERSIST
  if (told == Delivery::delivered) return report(detector(lease.database).renewed(lease));
  if (told == Delivery::dropped) return;
  lease.renews = true;
  late_[lease.client].back().push_back(std::move(lease));
}

void LockMonitor::apply(const KeyChange& change, ClientNumber client, NodeId node, Delivery told) {
  const std::string& key = change.name.key;
  OverlapDetector& leases = detector(change.name.database);
  const InferredLease lease{
      root(node), key, change.holder,       client, now(), change.until, false,
      {},         0,   change.name.database};
  const std::pair place(lease.master, change.name);
  switch (change.kind) {
    case KeyChange::Kind::deleted:
      without_ttl_.erase(place);
      return leases.deleted(lease.master, key, change.holder, client, now());
    case KeyChange::Kind::released:
      without_ttl_.erase(place);
      return leases.released(lease.master, key, change.holder, client);
    case KeyChange::Kind::let_go:
      without_ttl_.erase(place);
      return leases.let_go(lease.master, key, change.holder, client);
    case KeyChange::Kind::missed:
      return told == Delivery::dropped ? void() : leases.missed(lease.master, key, client);
    case KeyChange::Kind::shared:
      without_ttl_.erase(place);
      return leases.forget(lease.master, key);
    case KeyChange::Kind::set:
      if (change.until < 0) without_ttl_[place] = {change.holder, client};
      break;
    case KeyChange::Kind::ttl: {
      // SETNX, then EXPIRE by the same client: the acquisition is complete.
      const auto set = without_ttl_.find(place);
      const bool completes = set != without_ttl_.end() && set->second.client == client &&
                             set->second.holder == change.holder;
      if (!completes) return renew(lease, told);
      if (change.until >= 0) without_ttl_.erase(set);
      break;
    }
  }
  if (told == Delivery::dropped || change.until < 0) return;
  if (told == Delivery::delivered) return note_acquired(lease, leases.acquired(lease));
  InferredLease expected = lease;
  expected.told = kNotYet;
  leases.expected(expected);
  late_[client].back().push_back(std::move(expected));
}

// -- words

std::string describe(const PossibleOverlap& overlap) {
  const auto seconds = [](Nanos time) { return static_cast<double>(time) / 1e9; };
  const auto tokens = [](const InferredLease& lease) {
    return lease.token.size() > 16 ? lease.token.substr(0, 16) + "..." : lease.token;
  };
  const InferredLease& first = overlap.first;
  const InferredLease& second = overlap.second;
  const std::string database =
      first.database == 0 ? "" : fmt::format(" (database {})", first.database);
  const std::string end =
      first.until == kForGood ? "it gives it back" : fmt::format("{:.3f} s", seconds(first.until));
  std::string text = fmt::format(
      "possible overlap of {}{}: client {} was told at {:.3f} s that it has it until {} "
      "(value {}), and client {} was told so at {:.3f} s (value {})",
      first.key, database, first.client, seconds(first.told), end, tokens(first), second.client,
      seconds(second.told), tokens(second));
  const char* before = "; ";
  for (const Loss& loss : overlap.losses) {
    text +=
        fmt::format("{}at {:.3f} s {}", std::exchange(before, ", "), seconds(loss.at), loss.why);
  }
  return text;
}

}  // namespace holdfast::serve
