#include "reports/explain/key_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>

#include "reports/check/contract/leases.h"
#include "reports/check/record/effects.h"
#include "reports/diagnose/lost_locks.h"
#include "reports/explain/failover.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

// Returns false if the history shows that the owner sent no renewal between the events `from` and
// `to`. A library's watchdog does not report its attempts.
bool may_have_renewed(const Record& record, const Grant& grant, EventIndex from, EventIndex to) {
  for (EventIndex i = from; i < to; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::renewal_sent) && e.grant == grant.id) return true;
    const bool by_owner = e.actor == grant.actor && e.resource == grant.resource;
    if (e.is(Kind::key_ttl_changed) && by_owner) return true;
  }
  return from < to && grant.watchdog && !grant.records_requests;
}

// A group of servers that lost the grant's key in the same way at about the same time.
struct KeyLoss {
  Kind kind = Kind::none;       // What removed the key. Kind::none if the servers never had it.
  EventIndex event = kNoEvent;  // The earliest removal, or the restart that revealed an expiry.
  std::vector<const StoredKey*> keys = {};  // One for each node, or none if they never had the key.
  std::vector<NodeId> nodes = {};
};

constexpr Nanos kSameLossWindow = 100'000'000;  // Key losses within 100 ms are grouped.

// Returns true if `key` was lost in the same way as the keys of `loss`, and at about the same time.
// Null stands for a key that was never set.
bool is_same_loss(const Record& record, const KeyLoss& loss, const StoredKey* key) {
  if (key == nullptr || loss.keys.empty()) return key == nullptr && loss.keys.empty();
  const Event& a = record.event(loss.event);
  const Event& b = record.event(key->removed.event);
  if (a.kind != b.kind || a.actor != b.actor || std::abs(a.at - b.at) >= kSameLossWindow) {
    return false;
  }
  return !a.is(Kind::key_dropped) || a.drop_cause() == b.drop_cause();
}

// Returns the restart of the key's server if the key would have expired while the server was down,
// and the restart came before `index`. Otherwise returns kNoEvent. The simulator reports every key
// of a crashed server as dropped, so the history does not show such an expiry.
EventIndex restart_after_deadline(const Record& record, const StoredKey& key, EventIndex index) {
  const EventIndex removed = key.removed.event;
  if (!record.event(removed).is(Kind::key_dropped) ||
      record.event(removed).drop_cause() != history::DropCause::restart) {
    return kNoEvent;
  }
  const EventIndex restart = record.next({Kind::node_started, 0, key.node}, removed);
  const Nanos deadline = record.key_spans[key.last_span].deadline;
  const bool was_down = record.history.setup.world != history::World::live && restart < index;
  return was_down && deadline >= 0 && deadline <= record.event(restart).at ? restart : kNoEvent;
}

// Groups those of `nodes` that lacked the grant's key at event `index` by how they had lost it.
std::vector<KeyLoss> key_losses(const Record& record, const Grant& grant,
                                const std::vector<NodeId>& nodes, EventIndex index,
                                EventIndex blamed = kNoEvent) {
  std::vector<KeyLoss> losses;
  for (const NodeId node : nodes) {
    // A lock can have several keys on one node. Prefer the key that the event `blamed` changed,
    // because the diagnosis is about that key.
    const StoredKey* key = record.last_own_key(node, grant, index);
    if (blamed < index && record.event(blamed).changes_key() && record.event(blamed).node == node) {
      const StoredKey* const named = record.changed_by(blamed);
      if (named != nullptr && named->grant == grant.index && grant.setup->keys.size() > 1) {
        key = named;
      }
    }
    const bool still_held = key != nullptr && key->removed.event > index;
    if (still_held) continue;

    if (key != nullptr) {
      if (const auto restart = restart_after_deadline(record, *key, index); restart != kNoEvent) {
        losses.push_back({Kind::key_expired, restart, {key}, {node}});
        continue;
      }
    }

    // Join a group with the same kind of loss, or start a new one.
    auto group = std::ranges::find_if(
        losses, [&](const KeyLoss& loss) { return is_same_loss(record, loss, key); });
    if (group == losses.end()) group = losses.emplace(losses.end());
    group->nodes.push_back(node);
    if (key == nullptr) continue;
    group->kind = record.event(key->removed.event).kind;
    group->keys.push_back(key);
    group->event = std::min(group->event, key->removed.event);
  }
  return losses;
}

// Returns true if one of the keys was removed by the event `index`.
bool includes(const KeyLoss& loss, EventIndex index) {
  const auto is_removed = [index](const StoredKey* key) { return key->removed.event == index; };
  return index != kNoEvent && (loss.event == index || std::ranges::any_of(loss.keys, is_removed));
}

// Returns why the keys of `loss` expired. Reuses the chain's diagnosis if it concerns these keys.
Diagnosis why_expired(const Chain& chain, const Record& record, const Grant& grant,
                      const KeyLoss& loss) {
  if (includes(loss, chain.diagnosis.event)) return chain.diagnosis;

  const KeySpan& last = record.key_spans[loss.keys.front()->last_span];
  const bool was_down = record.event(loss.event).is(Kind::node_started);
  return diagnose_expiry(record, grant, last,
                         was_down ? last.deadline : record.event(loss.event).at);
}

// Returns how long before the end of its TTL the key expired, or 0 if ordinary clock drift explains
// the difference.
Nanos expired_early(const Record& record, const Grant& grant, const KeyLoss& loss) {
  const KeySpan& last = record.key_spans[loss.keys.front()->last_span];
  // A replica's copy of the key expires early if it missed the last renewal. That is an effect of
  // replication, so a copy counts as having expired early only if a clock was wrong.
  const bool is_copy = record.event(last.opened).actor == 0;
  if (is_copy && wrong_clock(record.contract_input, last.to, check::kRounding) == Excuse::none) {
    return 0;
  }

  const Nanos early = shortfall_of(record, grant, last, record.event(loss.event).at);
  return early > check::harmless_drift(grant.lease) / 2 + check::kRounding ? early : 0;
}

// Returns the last pause of the key's owner between its last write of the key and the key's expiry,
// or kNoEvent. Ignores very short pauses, and those that left the watchdog running.
EventIndex pause_before_expiry(const Record& record, const Grant& grant, const KeyLoss& loss) {
  const Nanos written = record.key_spans[loss.keys.front()->last_span].from;
  for (const EventIndex index : record.disruptions | std::views::reverse) {
    const Event& event = record.event(index);
    if (index > loss.event || !event.is(Kind::process_paused) || event.actor != grant.actor) {
      continue;
    }
    if (grant.watchdog && event.pause_scope() == history::PauseScope::caller) continue;
    if (record.running_from(grant.actor, event.at, 0) >
        std::max(written, event.at + check::kSchedulingDelay)) {
      return index;
    }
  }
  return kNoEvent;
}

// Returns true if the key lasted for its whole TTL and its owner did not try to renew it. Server
// faults are then irrelevant.
bool expired_normally(const Chain& chain, const Record& record, const Grant& grant,
                      const KeyLoss& loss) {
  if (loss.kind != Kind::key_expired) return false;
  const Diagnosis why = why_expired(chain, record, grant, loss);
  const EventIndex written = record.key_spans[loss.keys.front()->last_span].opened;
  return expired_early(record, grant, loss) == 0 &&
         !why.is(Excuse::failover, Cause::wait_ignored) &&
         !may_have_renewed(record, grant, written + 1, loss.event);
}

// Returns the rest of the sentence "A's key expired on n1", for a key that expired before the end
// of its TTL. The text says how early that was, and gives the reason if it is known.
std::string early_clause(const Record& record, const Grant& grant, const KeyLoss& loss,
                         const Diagnosis& why) {
  const std::string when = fmt::format("{} before the end of its TTL of {}",
                                       span(expired_early(record, grant, loss)), span(grant.lease));
  if (why.is(Excuse::server_clock)) {
    return fmt::format(" by the {}, {}",
                       loss.nodes.size() > 1 ? "servers' own clocks" : "server's own clock", when);
  }
  if (!why.is(Cause::short_ttl, Excuse::wall_clock, Excuse::client_clock)) return ", " + when;
  return fmt::format(", {}: {} had set that deadline{}", when, record.actor(grant.actor),
                     why.cause == Cause::short_ttl ? "" : " using its own clock");
}

// Returns the rest of the sentence "A's key expired on n1 at the end of its TTL". The text says why
// no renewal prevented the expiry.
std::string unrenewed_clause(const Record& record, const Grant& grant, const KeyLoss& loss,
                             const Diagnosis& why) {
  const std::string client = record.actor(grant.actor);
  const StoredKey& key = *loss.keys.front();
  if (grant.acquired && loss.event < grant.returned.event) {
    return ", before the acquire had returned";
  }

  // The renewals had stopped for good.
  if (grant.lost.event < loss.event &&
      record.event(grant.lost.event).loss_reason() == history::LossReason::max_hold) {
    return "; max_hold had ended its renewals";
  }
  if (record.next({Kind::process_crashed, grant.actor}, key.set.event) < loss.event) {
    return fmt::format("; {} had crashed", client);
  }

  const EventIndex pause = pause_before_expiry(record, grant, loss);
  const bool is_paused = why.is(Excuse::pause) && pause != kNoEvent;
  if (!grant.watchdog) {
    return is_paused ? fmt::format("; no watchdog renewed it, and {} had been paused", client)
                     : "; no watchdog renewed it";
  }
  if (is_paused) {
    const bool only_watchdog = record.event(pause).pause_scope() == history::PauseScope::watchdog;
    return fmt::format("; {}{} was paused and could not renew it", client,
                       only_watchdog ? "'s watchdog" : "");
  }
  const bool was_renewed = record.key_spans[key.last_span].previous != 0;
  return fmt::format("; no {}renewal had extended it", was_renewed ? "later " : "");
}

// Adds a step that says where and why the keys of `loss` expired.
void add_expiry(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  const Diagnosis why = why_expired(chain, record, grant, loss);
  if (why.is(Excuse::pause)) {
    chain.add_effect(pause_before_expiry(record, grant, loss), weight::kFault);
  }

  const std::string key = record.key_of(grant);
  const std::string where = listed_nodes(record.history, loss.nodes);
  if (expired_early(record, grant, loss) > 0) {
    return chain.add(
        loss.event, weight::kKeyLoss,
        fmt::format("{} expired on {}{}", key, where, early_clause(record, grant, loss, why)));
  }

  const std::string ttl = grant.lease > 0 ? " of " + span(grant.lease) : "";
  std::string text = fmt::format("{} expired on {} at the end of its TTL{}", key, where, ttl);
  if (record.event(loss.event).is(Kind::node_started)) {
    text = fmt::format("{} restarted; {} had reached the end of its TTL{} at {}", where, key, ttl,
                       seconds(record.key_spans[loss.keys.front()->last_span].deadline));
  }
  chain.add(loss.event, weight::kKeyLoss, text + unrenewed_clause(record, grant, loss, why));
}

// Returns the server of another shard to which MIGRATE had copied the key before it deleted it, or
// 0.
NodeId migrated_to(const Record& record, const Grant& grant, const KeyLoss& loss) {
  const auto copy = std::ranges::find_if(record.keys, [&](const StoredKey& key) {
    return key.token == grant.token && key.set.event > grant.returned.event &&
           key.set.event < loss.event && key.removed.event > loss.event &&
           record.event(key.set.event).actor == 0 && !contains(loss.nodes, key.node) &&
           !record.was_master(*grant.setup, key.node, grant.returned.event) &&
           record.address_of(key.node) == key.node;
  });
  return copy == record.keys.end() ? NodeId{0} : copy->node;
}

// Says who deleted or overwrote the key. For a mistake, the transcript shows how that came about.
void add_removal(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  const history::ActorId remover = record.event(loss.event).actor;
  const std::string where = listed_nodes(record.history, loss.nodes);
  if (remover == 0) {
    const NodeId copy = migrated_to(record, grant, loss);
    const std::string moved = copy == 0 ? "" : "moved to " + record.node(copy) + ", and so ";
    return chain.add(loss.event, weight::kKeyLoss,
                     fmt::format("{} was {}deleted on {}", record.key_of(grant), moved, where));
  }

  const std::string by = record.actor(remover);
  std::string text =
      fmt::format("{} {} {} on {}", by, loss.kind == Kind::key_set ? "overwrote" : "deleted",
                  remover == grant.actor ? "its own key" : record.key_of(grant), where);
  if (includes(loss, chain.diagnosis.event) &&
      chain.blames(Excuse::wall_clock, Excuse::client_clock)) {
    text += fmt::format("; {}'s clock was ahead of {}'s", by, record.actor(grant.actor));
  }
  chain.add(loss.event, weight::kViolation, text);
}

// Returns the event at which the crashed server started again without the key, or kNoEvent if it
// never restarted.
EventIndex restart_without(const Record& record, const KeyLoss& loss) {
  const NodeId node = record.event(loss.event).node;

  // A live run records the loss when the node is running again.
  const EventIndex started = record.previous({Kind::node_started, 0, node}, loss.event);
  const bool running_again = started != kNoEvent && started > loss.keys.front()->set.event &&
                             record.next({Kind::node_crashed, 0, node}, started) > loss.event;
  if (running_again) return started;

  // The simulator records the loss at the crash, so the restart is the node's next start.
  return record.next({Kind::node_started, 0, node}, loss.event);
}

// Explains a key that the servers lost without a lock command: in a crash, a resync, a failover, a
// flush or an eviction.
void add_drop(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss) {
  using history::DropCause;
  const DropCause cause = record.event(loss.event).drop_cause();
  const std::string key_name = record.key_of(grant);
  const std::string where = listed_nodes(record.history, loss.nodes);

  for (const StoredKey* key : loss.keys) chain.rely_on(key->removed.event);

  // After a crash, the decisive step is the restart, because only then can another client acquire.
  const EventIndex restart = cause == DropCause::restart ? restart_without(record, loss) : kNoEvent;
  const bool is_blamed = includes(loss, chain.diagnosis.event) ||
                         (chain.blames(Excuse::restart) && cause == DropCause::restart);
  if (is_blamed) chain.mark_decisive(restart != kNoEvent ? restart : loss.event);
  if (restart != kNoEvent) {
    return chain.add(restart, weight::kKeyLoss,
                     fmt::format("{} restarted without {}", where, key_name));
  }

  if (cause == DropCause::resync || cause == DropCause::failover) chain.mark_failover(loss.event);
  chain.add_effects(
      {loss.event}, weight::kKeyLoss,
      fmt::format("{} was lost on {} due to {}", key_name, where, drop_cause_name(cause)));
}

// Explains why the replica that became master at `promoted` never had the grant's key.
void add_promotion_without_key(Chain& chain, const Record& record, const Grant& grant,
                               EventIndex promoted) {
  const std::string client = record.actor(grant.actor);
  const std::string new_master = record.node(record.event(promoted).node);

  // The client wrote its first key to the old master when that had already been replaced.
  const auto key = std::ranges::find(record.keys, grant.index, &StoredKey::grant);
  if (key != record.keys.end() && key->set.event > promoted) {
    add_promotion(chain, record, promoted, weight::kFault);
    chain.mark_failover(key->set.event);
    return chain.add(key->set.event, weight::kKeyLoss,
                     fmt::format("{} stored {}'s key, though {} had been master since {}",
                                 record.node(key->node), client, new_master,
                                 seconds(record.event(promoted).at)));
  }

  // The key was written in time, but it was not replicated.
  chain.mark_failover(promoted);
  add_promotion(chain, record, promoted, weight::kFault,
                fmt::format("{} became master without {}, which had never reached it", new_master,
                            record.key_of(grant)));
}

// Explains each server of `loss` that never had the key because it was promoted without it.
void add_never_stored(Chain& chain, const Record& record, const Grant& grant, const KeyLoss& loss,
                      EventIndex index) {
  for (const NodeId node : loss.nodes) {
    const EventIndex promoted = record.previous({Kind::node_promoted, 0, node}, index);
    if (promoted != kNoEvent) add_promotion_without_key(chain, record, grant, promoted);
  }
}

// Returns the last change of the lock's master between the acquire call and `before`, or kNoEvent.
EventIndex master_moved(const Record& record, const Grant& grant, EventIndex before) {
  EventIndex moved = kNoEvent;
  for (EventIndex i = grant.called.event; i < before; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::master_changed) continue;
    if (contains(grant.setup->nodes, e.address())) moved = i;
  }
  return moved;
}

}  // namespace

// Groups `nodes` by how they had lost the grant's key before `index`, and explains each group.
void add_key_loss(Chain& chain, const Record& record, const Grant& grant,
                  const std::vector<NodeId>& nodes, EventIndex index) {
  HOLDFAST_CHECK(index <= record.history.events.size());
  if (!record.history.setup.evidence.server_keys) {
    return add_failover(chain, record, nodes, index);
  }

  // If the key reached the end of its TTL on some server without an attempt to renew it, the lease
  // was over anyway. In that case, leave out the servers that had dropped the key or never had it.
  std::vector<KeyLoss> losses = key_losses(record, grant, nodes, index, chain.diagnosis.event);
  const auto is_normal = [&](const KeyLoss& loss) {
    return expired_normally(chain, record, grant, loss);
  };
  if (std::ranges::any_of(losses, is_normal)) {
    std::erase_if(losses, [](const KeyLoss& loss) {
      return loss.kind == Kind::none || loss.kind == Kind::key_dropped;
    });
  }

  // Server faults are irrelevant if the key simply ran out. Otherwise, explain any failover,
  // including why the holder's renewals did not find the new master.
  if (!losses.empty() && std::ranges::all_of(losses, is_normal)) {
    chain.spare_servers();
  } else {
    add_failover(chain, record, nodes, index);
    add_demotions(chain, record, grant, index);
    if (may_have_renewed(record, grant, master_moved(record, grant, index), index)) {
      add_sentinel_partitions(chain, record, grant.actor, index);
    }
  }

  for (const KeyLoss& loss : losses) {
    if (includes(loss, chain.diagnosis.event)) chain.mark_decisive(loss.event);
    if (loss.kind == Kind::none) {
      add_never_stored(chain, record, grant, loss, index);
    } else if (loss.kind == Kind::key_expired) {
      add_expiry(chain, record, grant, loss);
    } else if (loss.kind == Kind::key_dropped) {
      add_drop(chain, record, grant, loss);
    } else {
      add_removal(chain, record, grant, loss);
    }
  }
}

}  // namespace holdfast::report
