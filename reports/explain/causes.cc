#include "reports/explain/causes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "reports/explain/absence.h"
#include "reports/explain/chain.h"
#include "reports/explain/effects.h"
#include "reports/explain/failover.h"
#include "reports/explain/loss.h"
#include "reports/explain/sentence.h"
#include "reports/explain/words.h"

namespace holdfast::report {
namespace {

using check::Invariant;
using check::Witness;
using history::Event;
using history::Kind;
using history::NodeId;

// The first event after the instant: everything of the instant itself is before it.
EventIndex index_after(const Record& record, history::Nanos at) {
  EventIndex index = 0;
  while (index < record.history.events.size() && record.event(index).at <= at) ++index;
  return index;
}

// Servers whose keys made the grant's acquire succeed: masters at its return that had taken its
// token by then (not replicas that had copied it).
std::vector<NodeId> voters(const Record& record, const Grant& grant) {
  const history::LockSetup* lock = record.lock(grant.resource);
  std::vector<NodeId> nodes;
  if (lock == nullptr) return nodes;
  for (const NodeId node : record.masters(*lock, grant.returned)) {
    const bool took =
        std::any_of(record.holdings.begin(), record.holdings.end(), [&](const Holding& holding) {
          return holding.node == node && holding.grant == grant.id && holding.set < grant.returned;
        });
    if (took) nodes.push_back(node);
  }
  return nodes;
}

std::string acquired_text(const Record& record, const Grant& grant, const std::string& tail) {
  std::string text = fmt::format("{} acquired {}", actor_name(record.history, grant.actor),
                                 resource_name(record.history, grant.resource));
  const history::LockSetup* lock = record.lock(grant.resource);
  if (lock != nullptr && lock->nodes.size() > 1) {
    std::vector<std::string> names;
    for (const NodeId node : voters(record, grant))
      names.push_back(node_name(record.history, node));
    if (!names.empty()) text += " on " + listed(names);
  }
  if (grant.fencing != 0) text += fmt::format(" with token {}", grant.fencing);
  return text + tail;
}

// The lease did not end when it was to: it was lost before, or its owner's clock was bent.
bool ended_otherwise(const Record& record, const Grant& grant, history::Nanos until) {
  for (EventIndex i = grant.returned; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (e.at >= until) break;
    if (e.kind == Kind::clock_rate && e.actor == grant.actor) return true;
    if (e.kind == Kind::loss_notified && e.grant == grant.id) return true;
  }
  return false;
}

void add_acquired(Chain& chain, const Record& record, const Grant& grant, int weight) {
  if (!grant.acquired) {
    chain.add(grant.called, weight);
    return;
  }
  const bool renewed = grant.renewed_until >= 0;
  const history::Nanos until = renewed ? grant.renewed_until : grant.valid_until;
  std::string lease;
  if (until >= 0) {
    lease =
        fmt::format("; {}its lease {} until {}", renewed ? "renewed, " : "",
                    ended_otherwise(record, grant, until) ? "was to run" : "ran", seconds(until));
  }
  chain.add(grant.returned, weight, acquired_text(record, grant, lease));
}

// What the first owner did after the second had come in; `damage`: how much a late write counts.
void add_aftermath(Chain& chain, const Record& record, const Grant& first, const Grant& second,
                   int damage) {
  const LateWrite write = late_write(record, first.id, second.id);
  EventIndex to = first.section_end == kNoEvent
                      ? static_cast<EventIndex>(record.history.events.size())
                      : first.section_end;
  if (write.late != kNoEvent) {
    chain.add(write.later_owner, weight::kAccess);
    std::string late = describe(record.history, record.event(write.late));
    if (write.accepted)
      late += fmt::format(", after {}'s", actor_name(record.history, second.actor));
    chain.add(write.late, damage, late);
    to = write.late;
  }
  for (EventIndex i = second.returned; i < to; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::process_resumed || e.actor != first.actor) continue;
    chain.add(i, weight::kContext,
              fmt::format("{} ran again and {}", actor_name(record.history, first.actor),
                          left_at_once(record, first, i) ? "left its section: its lease was over"
                                                         : "went on as if nothing had happened"));
    break;
  }
}

// That it was told of its loss and sent a write all the same.
void add_ignored_loss(Chain& chain, const Record& record, const Grant& grant) {
  const IgnoredLoss ignored = ignored_loss(record, grant);
  if (ignored.written == kNoEvent) return;
  const Event& told = record.event(ignored.told);
  const std::string_view how =
      told.kind == Kind::held_returned ? "held() returned false" : loss_reason_name(told.a);
  chain.add(
      ignored.told, weight::kOrigin,
      fmt::format("{} was told that it had lost {} ({}), and sent a write all the same at {}{}",
                  actor_name(record.history, grant.actor),
                  resource_name(record.history, grant.resource), how,
                  seconds(record.event(ignored.written).at),
                  ignored.refused ? ", refused by its fencing token" : ""));
}

// An acquire that returned when its own keys were gone already: something had held it up.
void add_belated(Chain& chain, const Record& record, const Grant& grant) {
  const history::LockSetup* lock = record.lock(grant.resource);
  if (lock == nullptr) return;
  add_effects(chain, record, {{grant.actor}, {}, grant.called, grant.returned}, weight::kFault);
  std::size_t held = 0;
  const std::vector<NodeId> nodes = voters(record, grant);
  for (const NodeId node : nodes) {
    const Holding* holding = record.held_at(node, grant.resource, grant.returned);
    held += holding != nullptr && holding->grant == grant.id ? 1 : 0;
  }
  if (held < lock->quorum) add_absence(chain, record, grant, nodes, grant.returned);
}

// Its key was taken by servers that were the lock's masters no more: they came back, or had been
// cut off, while another was promoted. Whose keys would have been in the way then.
std::vector<NodeId> add_strays(Chain& chain, const Record& record, const Grant& grant) {
  const history::LockSetup* lock = record.lock(grant.resource);
  if (lock == nullptr) return {};
  std::vector<NodeId> masters = record.masters(*lock, grant.returned);
  std::vector<std::string> names;
  names.reserve(masters.size());
  for (const NodeId master : masters) names.push_back(node_name(record.history, master));
  for (const Holding& holding : record.holdings) {
    if (holding.grant != grant.id || holding.set >= grant.returned) continue;
    chain.add(holding.set, weight::kKeyEnd,
              fmt::format("{} took {}'s key, though {} was the master by then",
                          node_name(record.history, holding.node),
                          actor_name(record.history, grant.actor), listed(names)));
  }
  add_silence(chain, record, grant.actor, grant.returned);
  return masters;
}

// The holder waited for the guarded resource when the other came in: what had stopped that.
void add_hung_access(Chain& chain, const Record& record, const Grant& holder, EventIndex came) {
  EventIndex sent = kNoEvent;
  for (EventIndex i = holder.returned; i < came; ++i) {
    const Event& e = record.event(i);
    if (e.actor != holder.actor) continue;
    if (e.kind == Kind::write_sent || e.kind == Kind::read_sent) sent = i;
    if (e.kind == Kind::access_executed || e.kind == Kind::access_returned) sent = kNoEvent;
    if (e.kind == Kind::process_crashed) return;
  }
  if (sent == kNoEvent) return;
  Around around{{holder.actor}, {}, 0, came, came};
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (node.guarded) around.nodes.push_back(node.node);
  }
  add_effects(chain, record, around, weight::kFault);
  chain.add(sent, weight::kOrigin,
            describe(record.history, record.event(sent)) +
                ", and still waited for the answer when " +
                actor_name(record.history, record.event(came).actor) + " came in");
}

void of_pair(Chain& chain, const Record& record, const Witness& witness, int damage) {
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  if (first == nullptr || second == nullptr || !second->acquired) return;
  add_acquired(chain, record, *first, weight::kAcquire);
  const std::string other = actor_name(record.history, first->actor);
  const check::Interval section = first->section;
  const history::Nanos came = record.event(second->returned).at;
  std::string tail;
  if (section.begin <= came && came < section.end) {
    tail = fmt::format(" while {} was still inside its section", other);
  }
  chain.add(second->returned, weight::kViolation, acquired_text(record, *second, tail));
  std::vector<NodeId> nodes = voters(record, *second);
  if (nodes.empty()) nodes = add_strays(chain, record, *second);
  add_absence(chain, record, *first, nodes, second->returned);
  add_belated(chain, record, *second);
  add_effects(chain, record, {{first->actor}, {}, first->called, second->returned},
              weight::kOrigin);
  if (first->promise_end != kNoEvent && first->promise_end < second->returned) {
    const Kind ended = record.event(first->promise_end).kind;
    if (ended == Kind::valid_until_reached || ended == Kind::loss_notified) {
      chain.add(first->promise_end, weight::kContext);
    }
  }
  add_hung_access(chain, record, *first, second->returned);
  add_ignored_loss(chain, record, *first);
  add_aftermath(chain, record, *first, *second, damage);
}

// The pair in the order of their acquires, whoever wrote last.
void of_pair_of_writes(Chain& chain, const Record& record, const Witness& witness) {
  Witness ordered = witness;
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  if (first != nullptr && second != nullptr && second->returned < first->returned) {
    std::swap(ordered.first_grant, ordered.second_grant);
    std::swap(ordered.first_actor, ordered.second_actor);
  }
  of_pair(chain, record, ordered, weight::kViolation);
}

// What the late writer had read, when that was not under the lock that it wrote under.
void add_basis(Chain& chain, const Record& record, const Witness& witness) {
  for (EventIndex i = index_after(record, witness.overlap.begin); i-- > 0;) {
    const Event& e = record.event(i);
    const bool read = e.kind == Kind::access_executed && (e.flag & 3) == 2;
    if (!read || e.actor != witness.first_actor || e.resource != witness.resource) continue;
    if (e.grant == witness.first_grant) return;
    chain.add(i, weight::kFault,
              describe(record.history, e) +
                  (e.grant == 0 ? ", which did not hold the lock" : ", in an earlier hold"));
    return;
  }
}

void of_backed(Chain& chain, const Record& record, const Witness& witness) {
  const Grant* grant = record.grant(witness.first_grant);
  if (grant == nullptr) return;
  add_acquired(chain, record, *grant, weight::kAcquire);
  const EventIndex index = index_after(record, witness.overlap.begin);
  const history::LockSetup* lock = record.lock(grant->resource);
  if (lock != nullptr) add_absence(chain, record, *grant, record.masters(*lock, index), index);
  if (grant->last_renewed != kNoEvent && grant->last_renewed < index) {
    chain.add(grant->last_renewed, weight::kContext);
  }
}

void of_touch(Chain& chain, const Record& record, const Witness& witness) {
  const Grant* victim = record.grant(witness.second_grant);
  EventIndex touch = kNoEvent;
  for (const std::uint32_t index : witness.events) {
    if (index >= record.history.events.size()) continue;
    const Kind kind = record.event(index).kind;
    if (kind == Kind::key_deleted || kind == Kind::key_ttl_changed || kind == Kind::key_set) {
      touch = index;
    }
  }
  if (victim != nullptr) {
    add_acquired(chain, record, *victim, weight::kAcquire);
    if (touch != kNoEvent) {
      add_absence(chain, record, *victim, {record.event(touch).node}, touch + 1);
    }
  }
  chain.add(touch, weight::kViolation);
  const Grant* toucher = record.grant(witness.first_grant);
  if (toucher != nullptr) add_acquired(chain, record, *toucher, weight::kOrigin);
}

// Invariants of one client, or of a key that stays: the calls of its grant, the key in question and
// every fault that concerned it or its servers.
void of_one(Chain& chain, const Record& record, const Witness& witness, EventIndex violation) {
  const Grant* grant = record.grant(witness.first_grant);
  Around around{{witness.first_actor}, {}, 0, violation};
  if (witness.second_actor != 0) around.actors.push_back(witness.second_actor);
  if (grant != nullptr) {
    add_acquired(chain, record, *grant, weight::kAcquire);
    chain.add(grant->called, weight::kFiller);
    for (const EventIndex index : {grant->release_called, grant->loss_notified, grant->promise_end,
                                   grant->release_returned}) {
      if (index != kNoEvent && index <= violation) chain.add(index, weight::kContext);
    }
    const history::LockSetup* lock = record.lock(grant->resource);
    if (lock != nullptr) around.nodes = record.masters(*lock, violation);
  }
  if (witness.node != 0) around.nodes.push_back(witness.node);
  add_effects(chain, record, around, weight::kFault);
}

std::string kept_text(const Record& record, const Holding& holding) {
  const std::string node = node_name(record.history, holding.node);
  const std::string who = actor_name(record.history, holding.actor);
  const history::Nanos deadline = holding.deadlines.front().deadline;
  const std::string until =
      deadline < 0 ? std::string("without TTL") : "to expire at " + seconds(deadline);
  // Nobody's command: loaded at a restart, or copied from a master.
  const bool by_client = record.event(holding.set).actor != 0;
  return fmt::format("{} {} {}'s key, {}", node, by_client ? "took" : "came to hold", who, until);
}

// The key that stands in the way, or that should have gone.
void of_standing_key(Chain& chain, const Record& record, const Witness& witness,
                     EventIndex violation) {
  const Grant* grant = record.grant(witness.first_grant);
  const history::ResourceId lock = grant != nullptr ? grant->resource : witness.resource;
  for (const Holding& holding : record.holdings) {
    if (holding.resource != lock || holding.set >= violation) continue;
    if (holding.end != kNoEvent && holding.end < violation) continue;
    if (witness.node != 0 && holding.node != witness.node) continue;
    chain.add(holding.set, weight::kViolation, kept_text(record, holding));
    Around around{{holding.actor}, {holding.node}, 0, violation};
    add_effects(chain, record, around, weight::kFault);
    if (holding.deadlines.back().deadline >= 0) continue;
    // Without a TTL it stays for as long as its owner does not come back for it.
    for (EventIndex i = violation; i < record.history.events.size(); ++i) {
      const Event& e = record.event(i);
      if (e.kind == Kind::process_crashed && e.actor == holding.actor) {
        chain.add_effect(i, weight::kFault);
      }
    }
  }
}

// Clients that died between their writes: what each had written last, and its death.
void of_sum(Chain& chain, const Record& record, EventIndex violation) {
  for (EventIndex i = 0; i < violation; ++i) {
    const Event& e = record.event(i);
    if (e.kind != Kind::process_crashed) continue;
    for (EventIndex write = i; write-- > 0;) {
      const Event& last = record.event(write);
      if (last.actor != e.actor || last.kind != Kind::access_executed || (last.flag & 3) != 3) {
        continue;
      }
      chain.add(write, weight::kOrigin);
      chain.add_effect(i, weight::kFault);
      break;
    }
  }
}

// Until when each server would keep the key, by its own clock.
void of_validity(Chain& chain, const Record& record, const Witness& witness, EventIndex violation) {
  for (const Holding& holding : record.holdings) {
    if (holding.grant != witness.first_grant || holding.grant == 0) continue;
    const history::LockSetup* lock = record.lock(holding.resource);
    if (lock != nullptr && !record.was_master(*lock, holding.node, violation)) continue;
    for (const Holding::Deadline& kept : holding.deadlines) {
      if (kept.at > witness.overlap.begin || kept.deadline < 0) continue;
      const std::string node = node_name(record.history, holding.node);
      const std::string who = actor_name(record.history, holding.actor);
      const std::string took = kept.event == holding.set
                                   ? fmt::format("{} took {}'s key and would drop it", node, who)
                                   : fmt::format("{} would now drop {}'s key", node, who);
      chain.add(kept.event, weight::kKeyEnd,
                fmt::format("{} at {} by its own clock", took, seconds(kept.deadline)));
    }
  }
}

EventIndex violation_index(const Record& record, const Witness& witness) {
  EventIndex index = index_after(record, witness.overlap.begin);
  for (const std::uint32_t event : witness.events) {
    if (event < record.history.events.size()) index = std::max(index, event + 1);
  }
  return index;
}

int witness_weight(Invariant invariant, const Event& event, bool last) {
  if (invariant == Invariant::backed) return last ? weight::kContext : weight::kFiller;
  if (invariant <= Invariant::stale_write) return weight::kFiller;  // told by of_pair
  if (last) return weight::kViolation;
  return event.kind == Kind::access_executed ? weight::kAccess : weight::kFiller;
}

}  // namespace

Chain::Told causes(const Record& record, Invariant invariant, const Witness& witness,
                   const Needless& needless) {
  Chain chain(record, needless);
  const EventIndex violation = violation_index(record, witness);
  switch (invariant) {
    case Invariant::mutual_exclusion:
    case Invariant::promise:
    case Invariant::token_order:
      of_pair(chain, record, witness, weight::kLateWrite);
      break;
    case Invariant::stale_write:
      of_pair(chain, record, witness, weight::kViolation);
      break;
    case Invariant::lost_update:
    case Invariant::oversold:
    case Invariant::sum:
    case Invariant::runs_once:
      if (witness.second_grant != 0) of_pair_of_writes(chain, record, witness);
      if (invariant == Invariant::sum) of_sum(chain, record, violation);
      if (invariant == Invariant::lost_update || invariant == Invariant::oversold) {
        add_basis(chain, record, witness);
      }
      of_one(chain, record, witness, violation);
      break;
    case Invariant::backed:
      of_backed(chain, record, witness);
      break;
    case Invariant::foreign_touch:
      of_touch(chain, record, witness);
      break;
    case Invariant::leak:
    case Invariant::progress:
      of_one(chain, record, witness, violation);
      of_standing_key(chain, record, witness, violation);
      break;
    case Invariant::validity:
      of_validity(chain, record, witness, violation);
      of_one(chain, record, witness, violation);
      break;
    case Invariant::zombie_renewal:
    case Invariant::late_loss:
    case Invariant::bounded_calls:
    case Invariant::truthful_outcome:
      of_one(chain, record, witness, violation);
      break;
  }
  for (const std::uint32_t index : witness.events) {
    if (index >= record.history.events.size()) continue;
    const Event& e = record.event(index);
    const int weight = witness_weight(invariant, e, index == witness.events.back());
    chain.add(index, weight);
    add_effects(chain, record, {{e.actor}, {e.node}, index, index + 1}, weight);
  }
  chain.add_loose_faults(index_after(record, witness.overlap.begin), violation);
  return chain.told();
}

}  // namespace holdfast::report
