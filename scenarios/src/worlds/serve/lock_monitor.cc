#include "scenarios/src/worlds/serve/lock_monitor.h"

#include <algorithm>
#include <set>
#include <utility>

#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::serve {

using history::Event;
using history::Kind;
namespace {

// Returns the value of a string, or the only field of a hash (as in Redisson's lock).
std::string_view holder_of(const sim::ServerObserver::Key& key) {
  return key.value.empty() ? key.field : key.value;
}

// Drops the acquisitions that the same command undid, because no client ever held them.
void drop_reverted_changes(std::vector<KeyChange>& changes) {
  if (changes.size() == 1) return;

  // Walk backwards, so that a removal is seen before the acquisition that it undoes.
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
  patterns_.resize(frontend.cluster().size());
}

LeaseTracker& LockMonitor::tracker(int database) {
  return trackers_.try_emplace(database, quorum_).first->second;
}

// -- Commands

// Watches a key only if it has a lease, or if the running command could acquire it.
std::uint16_t LockMonitor::watch_in_database(NodeId node, int database, std::string_view key) {
  if (frontend_ == nullptr || node > patterns_.size()) return 0;
  return patterns_[node - 1U].may_acquire() || tracker(database).is_tracked(key) ? 1 : 0;
}

void LockMonitor::command_begins(NodeId node, const Command& command) {
  if (node <= patterns_.size()) patterns_[node - 1U].begins(command);
}

// Collects the lock changes of a finished command. Those of a client's own command then wait for
// its reply, which decides what the client believes. Commands inside a script or transaction only
// add to the changes of the enclosing command.
void LockMonitor::command_ended(const Ended& ended) {
  if (ended.node > patterns_.size()) return;
  LockPatternDetector& patterns = patterns_[ended.node - 1U];
  patterns.ended(ended);
  if (ended.origin == Ended::Origin::script) return;

  if (runs_script(ended.command)) detect_stale_token(ended);
  detect_missing_key(ended);

  if (ended.origin != Ended::Origin::client) return;
  std::vector<KeyChange> changes = patterns.take();
  if (changes.empty()) return;
  if (!open_.contains({ended.node, ended.session})) {  // The client has disconnected.
    return apply_all(std::move(changes), 0, ended.node, Delivery::dropped);
  }
  awaiting_reply_.push_back({ended.node, ended.session, std::move(changes)});
}

// Detects a DEL, UNLINK, EXPIRE or PEXPIRE that found its lock key missing.
void LockMonitor::detect_missing_key(const Ended& ended) {
  const auto found = trackers_.find(ended.database);
  if (found == trackers_.end()) return;
  const Command& command = ended.command;

  const auto is = [&command](std::string_view word) {
    return sim::redis::equals_lowercase(command[0], word);
  };
  const bool deletes = is("del") || is("unlink");
  const bool renews = is("expire") || is("pexpire");
  if (!deletes && !renews) return;

  const std::size_t end = deletes ? command.size() : std::min<std::size_t>(command.size(), 2);
  // Only the first argument of EXPIRE is a key.
  for (std::size_t i = 1; i < end; ++i) {
    if (!found->second.is_tracked(command[i]) || !is_serving_master(ended.node)) continue;
    if (frontend_->cluster().server(ended.node).has(ended.database, command[i])) continue;
    patterns_[ended.node - 1U].changed(
        {deletes ? KeyChange::Kind::deleted : KeyChange::Kind::missed,
         {ended.database, std::string(command[i])}});
  }
}

// Detects a script that passed a token which no longer owns the key. The script either released the
// lock or reported the loss to its client.
void LockMonitor::detect_stale_token(const Ended& ended) {
  // The command is EVAL script numkeys key... argument...
  const Command& command = ended.command;
  const auto keys = sim::redis::parse_integer(command[2]);
  if (!keys || *keys < 1 || *keys > static_cast<std::int64_t>(command.size()) - 3) return;
  const std::size_t first_argument = 3 + static_cast<std::size_t>(*keys);

  // Look for an argument that is the token of an active lease, but is no longer stored in the key.
  const LeaseTracker& leases = tracker(ended.database);
  for (std::size_t i = 3; i < first_argument; ++i) {
    if (!is_serving_master(ended.node) || !leases.is_tracked(command[i])) continue;
    for (std::size_t at = first_argument; at < command.size(); ++at) {
      const std::string_view holder = command[at];
      if (!leases.is_active(root(ended.node), command[i], holder, now())) continue;
      sim::RedisServer& server = frontend_->cluster().server(ended.node);
      if (server.is_held_by(holder, ended.database, command[i])) continue;
      patterns_[ended.node - 1U].changed({KeyChange::Kind::relinquished,
                                          {ended.database, std::string(command[i])},
                                          std::string(holder)});
    }
  }
}

// -- Key changes

// Returns when the client expects the key to expire, which ignores the node's clock drift.
Nanos LockMonitor::expected_expiry(const Key& key) const {
  if (key.deadline == -1) return -1;  // The key has no TTL.
  const sim::RedisServer& server = frontend_->cluster().server(key.node);
  // Any other negative deadline means that the node's clock is frozen.
  if (key.deadline < 0) return now() + server.time_left(key.database, key.name).count();
  const std::int64_t ppm = server.wall().rate_ppm();
  const Nanos left = key.deadline - now();
  return now() + left + left / 1'000'000 * ppm;
}

// Passes a change that a client caused to the node's pattern detector.
void LockMonitor::note(const Key& key, std::string_view holder, KeyChange::Kind kind,
                       bool replaces_token) {
  if (key.actor == 0 || key.node > patterns_.size()) return;
  patterns_[key.node - 1U].changed({kind,
                                    {key.database, std::string(key.name)},
                                    std::string(holder),
                                    expected_expiry(key),
                                    replaces_token});
}

// Records a write, and classifies it as a renewal or a possible acquisition.
// Overwriting a held lock is assumed to be the holder changing its own token. Overwriting any other
// value is not an acquisition.
void LockMonitor::key_set(const Key& key, std::string_view previous) {
  record(key, Event{.kind = Kind::key_set}.set_deadline(key.deadline));
  if (key.actor == 0 || frontend_ == nullptr) return;

  const std::string_view holder = holder_of(key);
  const LeaseTracker& leases = tracker(key.database);
  const auto is_active = [&](std::string_view token) {
    return leases.is_active(root(key.node), key.name, token, now());
  };

  // Writing the same value again, or the hash field of an active holder, only renews the lease.
  const bool same_holder_again =
      previous.empty() ? !key.field.empty() && is_active(holder) : previous == holder;
  if (same_holder_again) return note(key, holder, KeyChange::Kind::ttl);

  const bool had_lock = !previous.empty() && is_active(previous);
  if (had_lock) note(key, previous, KeyChange::Kind::relinquished);
  if (previous.empty() || had_lock) note(key, holder, KeyChange::Kind::set, had_lock);
}
void LockMonitor::key_ttl_changed(const Key& key) {
  record(key, Event{.kind = Kind::key_ttl_changed}.set_deadline(key.deadline));
  note(key, holder_of(key), KeyChange::Kind::ttl);
}
void LockMonitor::key_deleted(const Key& key) {
  record(key, {.kind = Kind::key_deleted});
  note(key, holder_of(key), KeyChange::Kind::deleted);
}

void LockMonitor::key_revived(const Key& key) {
  record(key, Event{.kind = Kind::key_revived}.set_deadline(key.deadline));
}
void LockMonitor::key_expired(const Key& key) { lost(key, {.kind = Kind::key_expired}); }
void LockMonitor::key_dropped(const Key& key, history::DropCause cause) {
  lost(key, Event{.kind = Kind::key_dropped}.set_drop_cause(cause));
}

// Records that a key expired or was dropped. If clients use this node, a SETNX of the key can no
// longer be completed by EXPIRE.
void LockMonitor::lost(const Key& key, const Event& event) {
  record(key, event);
  if (frontend_ == nullptr || !is_serving_master(key.node)) return;
  without_ttl_.erase({root(key.node), {key.database, std::string(key.name)}});
}

// Stores a key event, to explain a later overlap. Occasionally discards the events of values that
// have no active lease.
void LockMonitor::record(const Key& key, Event event) {
  // Scripts also write large values that are not tokens.
  constexpr std::size_t kMaxRecordedValue = 1024;
  if (frontend_ == nullptr || holder_of(key).size() > kMaxRecordedValue) return;

  event.at = now();
  event.actor = key.actor;
  event.node = key.node;
  history_.add_key_event({{key.database, std::string(key.name)}, std::string(holder_of(key))},
                         event);

  history_.prune([this](const LeaseHistory::KeyValue& old) {
    for (NodeId node = 1; node <= static_cast<NodeId>(patterns_.size()); ++node) {
      if (tracker(old.first.database).is_active(node, old.first.key, old.second, now())) {
        return true;
      }
    }
    return false;
  });
}

// -- Replies

// Applies the lock changes that waited for this reply.
//
// The reply belongs to the client's latest command. Earlier commands that still await a reply will
// never get one, for example after CLIENT REPLY SKIP.
void LockMonitor::on_reply(const Connection& client, NodeId node, const Reply& reply,
                           Delivery delivery) {
  // Every delayed reply needs an entry, because on_late_delivery() removes one for each.
  if (delivery == Delivery::delayed) delayed_grants_[client.number()].emplace_back();
  if (awaiting_reply_.empty()) return;

  const auto from_client = [&](const AwaitingReply& one) {
    return one.node == node && one.session == client.session;
  };
  // A client that receives an error does not believe that it holds the lock.
  if (reply.is_error()) delivery = Delivery::dropped;
  auto next = std::find_if(awaiting_reply_.begin(), awaiting_reply_.end(), from_client);
  while (next != awaiting_reply_.end()) {
    std::vector<KeyChange> changes = std::move(next->changes);
    awaiting_reply_.erase(next);
    next = std::find_if(awaiting_reply_.begin(), awaiting_reply_.end(), from_client);
    const bool is_last = next == awaiting_reply_.end();
    apply_all(std::move(changes), client.number(), node, is_last ? delivery : Delivery::dropped);
  }
}

// Grants or renews the leases of the client's oldest delayed reply, which has just reached it.
void LockMonitor::on_late_delivery(const Connection& client, NodeId) {
  const auto found = delayed_grants_.find(client.number());
  if (found == delayed_grants_.end()) return;
  std::vector<InferredLease> leases = std::move(found->second.front());
  found->second.pop_front();
  if (found->second.empty()) delayed_grants_.erase(found);

  for (InferredLease& lease : leases) {
    lease.granted_at = now();
    LeaseTracker& target = tracker(lease.database);
    if (lease.renews) {
      report(target.renewed(lease));
    } else {
      note_acquired(lease, target.reply_delivered(lease));
    }
  }
}

void LockMonitor::on_connect(const Connection& client, NodeId node) {
  open_.insert({node, client.session});
}

// Treats all replies that the client has not received as dropped, and forgets its session.
void LockMonitor::on_disconnect(const Connection& client, NodeId node) {
  on_reply(client, node, Reply(), Delivery::dropped);
  if (const auto late = delayed_grants_.extract(client.number())) {
    for (const auto& leases : late.mapped()) {
      for (const InferredLease& lease : leases) {
        if (!lease.renews) tracker(lease.database).reply_dropped(lease);
      }
    }
  }

  open_.erase({node, client.session});
  patterns_[node - 1U].on_disconnect(client.session);
}

void LockMonitor::apply_all(std::vector<KeyChange> changes, ClientNumber client, NodeId node,
                            Delivery delivery) {
  for (const KeyChange& change : changes) {
    history_.attribute({change.name, change.holder}, node, client);
  }
  drop_reverted_changes(changes);
  for (const KeyChange& change : changes) apply(change, client, node, delivery);
}

void LockMonitor::note_acquired(const InferredLease& lease, const Holders& holders) {
  if (tracker(lease.database).completes_quorum(lease)) ++acquisitions_;
  report(holders);
}

void LockMonitor::report(const Holders& holders) {
  if (const auto overlap = history_.check(holders)) report_(*overlap);
}

// A renewal extends the lease only when its reply reaches the client.
void LockMonitor::renew(InferredLease lease, Delivery delivery) {
  if (lease.until < 0) lease.until = kNoExpiry;  // PERSIST removed the TTL.
  if (delivery == Delivery::delivered) return report(tracker(lease.database).renewed(lease));
  if (delivery == Delivery::dropped) return;
  lease.renews = true;
  delayed_grants_[lease.client].back().push_back(std::move(lease));
}

// Updates the leases for one change by `client`. A release counts even if its reply is lost. An
// acquisition counts only once the key has a TTL and the reply has reached the client.
void LockMonitor::apply(const KeyChange& change, ClientNumber client, NodeId node,
                        Delivery delivery) {
  const std::string& key = change.name.key;
  LeaseTracker& leases = tracker(change.name.database);
  InferredLease lease{root(node), key, change.holder, client, now(), change.until};
  lease.database = change.name.database;
  const std::pair place(lease.master, change.name);

  switch (change.kind) {
    case KeyChange::Kind::deleted:
      without_ttl_.erase(place);
      return leases.deleted(lease.master, key, change.holder, client);
    case KeyChange::Kind::released:
      without_ttl_.erase(place);
      return leases.released(lease.master, key, change.holder, client);
    case KeyChange::Kind::relinquished:
      without_ttl_.erase(place);
      return leases.relinquish(lease.master, key, change.holder, client);
    case KeyChange::Kind::missed:
      return delivery == Delivery::dropped ? void() : leases.missed(lease.master, key, client);
    case KeyChange::Kind::shared:
      without_ttl_.erase(place);
      return leases.forget(lease.master, key);
    case KeyChange::Kind::set:
      if (change.until < 0) without_ttl_[place] = {change.holder, client};
      break;
    case KeyChange::Kind::ttl: {
      // EXPIRE completes an acquisition that the same client started with SETNX.
      const auto set = without_ttl_.find(place);
      const bool completes = set != without_ttl_.end() && set->second.client == client &&
                             set->second.holder == change.holder;
      if (!completes) return renew(lease, delivery);
      if (change.until >= 0) without_ttl_.erase(set);
      break;
    }
  }

  // What remains is an acquisition.
  if (delivery == Delivery::dropped || change.until < 0) return;
  if (delivery == Delivery::delivered) return note_acquired(lease, leases.acquired(lease));

  InferredLease expected = lease;
  expected.granted_at = kNotDelivered;
  leases.reply_delayed(expected);
  delayed_grants_[client].back().push_back(std::move(expected));
}

}  // namespace holdfast::serve
