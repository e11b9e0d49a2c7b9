#include "reports/explain/invariants.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "reports/explain/causes.h"
#include "reports/explain/effects.h"
#include "reports/explain/key_loss.h"
#include "reports/explain/late_writes.h"
#include "reports/explain/leftover_keys.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using check::Invariant;
using check::Witness;
using history::Event;
using history::Kind;

// Returns the witness's last event of one of these kinds, or kNoEvent.
template <typename... Kinds>
EventIndex witness_event(const Record& record, const Witness& witness, Kinds... kinds) {
  for (auto it = witness.events.rbegin(); it != witness.events.rend(); ++it) {
    if (*it >= record.history.events.size()) continue;
    if (record.event(*it).is(kinds...)) return *it;
  }
  return kNoEvent;
}

std::string lock_name(const Record& record, const Witness& witness) {
  const Grant* grant = record.grant(witness.first_grant);
  const bool known = grant != nullptr && grant->resource != 0;
  return record.resource(known ? grant->resource : witness.resource);
}

// Formats a holder as "A (token 7, since 2.103 s)".
std::string holder_text(const Record& record, history::ActorId actor, history::GrantId id,
                        history::Nanos since) {
  const Grant* grant = record.grant(id);
  const std::string client = record.actor(actor);
  if (grant != nullptr && grant->fencing != 0) {
    return fmt::format("{} (token {}, since {})", client, grant->fencing, seconds(since));
  }
  return fmt::format("{} (since {})", client, seconds(since));
}

std::string late_clause(const Record& record, const LateWrite& write) {
  if (write.late == kNoEvent) return "";
  const Event& late = record.event(write.late);
  const Event& other = record.event(write.later_owner);
  const std::string a = record.actor(late.actor);
  const std::string b = record.actor(other.actor);
  const bool is_write = late.is_write();
  const std::string when = seconds(late.at);
  if (!write.accepted) {
    return fmt::format("; at {} {}'s late {} was refused: its fencing token {} is older than {}",
                       when, a, is_write ? "write" : "read", late.fencing_token(),
                       other.fencing_token());
  }
  if (late.fencing_token() != 0 && late.fencing_token() == other.fencing_token()) {
    return fmt::format("; at {} {} wrote value {} after {}'s write with the same token {}", when, a,
                       late.value(), b, late.fencing_token());
  }
  if (late.fencing_token() != 0 && other.fencing_token() != 0) {
    return fmt::format("; at {} {} wrote value {} with token {} after token {} had been accepted",
                       when, a, late.value(), late.fencing_token(), other.fencing_token());
  }
  return fmt::format("; at {} {} wrote value {} after {}'s write had been accepted", when, a,
                     late.value(), b);
}

// Returns the name of the lock, or of the guarded resource if the two clients used different locks.
std::string shared_resource(const Record& record, const Witness& witness) {
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  const bool one_lock =
      first != nullptr && second != nullptr && first->resource == second->resource;
  return record.resource(one_lock ? first->resource : witness.resource);
}

std::string summarize_stale_write(const Record& record, const Witness& witness) {
  LateWrite write = late_write(record, witness.first_grant, witness.second_grant);
  if (write.late == kNoEvent || !write.accepted) {
    write = late_write(record, witness.second_grant, witness.first_grant);
  }
  const std::string what = record.resource(witness.resource);
  const std::string a = record.actor(witness.first_actor);
  const std::string b = record.actor(witness.second_actor);
  if (write.late == kNoEvent) {
    return fmt::format("At {} {} accepted a write from {} after a write from the later holder {}",
                       seconds(witness.overlap.begin), what, a, b);
  }
  const Event& late = record.event(write.late);
  const Event& other = record.event(write.later_owner);
  const auto token = [](const Event& e) {
    return e.fencing_token() == 0 ? std::string() : fmt::format(" (token {})", e.fencing_token());
  };
  std::string text = fmt::format("At {} {} accepted {}'s write of value {}{}", seconds(late.at),
                                 record.resource(late.resource), record.actor(late.actor),
                                 late.value(), token(late));
  text += fmt::format(", although it had accepted {}'s write of value {}{} at {}",
                      record.actor(other.actor), other.value(), token(other), seconds(other.at));
  const Grant* first = record.grant(late.grant);
  const Grant* second = record.grant(other.grant);
  if (first != nullptr && second != nullptr && first->acquired && second->acquired) {
    text += fmt::format("; {} had acquired at {}, {} at {}", record.actor(first->actor),
                        seconds(record.event(first->returned).at), record.actor(second->actor),
                        seconds(record.event(second->returned).at));
  }
  return text;
}

std::string overlap_summary(const Record& record, const Witness& witness, std::string_view verb) {
  return fmt::format(
      "At {} two clients {} {}: {} and {}; overlap {}{}", seconds(witness.overlap.begin), verb,
      shared_resource(record, witness),
      holder_text(record, witness.first_actor, witness.first_grant, witness.first.begin),
      holder_text(record, witness.second_actor, witness.second_grant, witness.second.begin),
      span(witness.overlap.end - witness.overlap.begin),
      late_clause(record, late_write(record, witness.first_grant, witness.second_grant)));
}

std::string summarize_mutual_exclusion(const Record& record, const Witness& witness) {
  return overlap_summary(record, witness, "held");
}

std::string summarize_lease_exclusion(const Record& record, const Witness& witness) {
  return overlap_summary(record, witness, "had a valid lease on");
}

void trace_overlap(Chain& chain, const Record& record, const Witness& witness) {
  trace_two_holders(chain, record, witness, weight::kLateWrite);
}

void trace_stale_write(Chain& chain, const Record& record, const Witness& witness) {
  trace_two_holders(chain, record, witness, weight::kViolation);
}

std::string summarize_quorum_backed(const Record& record, const Witness& witness) {
  const std::string client = record.actor(witness.first_actor);
  const Grant* grant = record.grant(witness.first_grant);
  const history::LockSetup* lock = grant == nullptr ? nullptr : grant->lock;
  const std::string tail =
      fmt::format("From {} until {} {} believed that it held {}", seconds(witness.overlap.begin),
                  seconds(witness.overlap.end), client, lock_name(record, witness));
  if (lock == nullptr) return tail + ", but too few servers held its key";
  const EventIndex index = index_after(record, witness.overlap.begin);
  std::vector<std::string> yes;
  std::vector<std::string> no;
  for (const history::NodeId node : record.masters(*lock, index)) {
    const StoredKey* held = record.held_at(node, grant->resource, index);
    const bool own = held != nullptr && held->grant == grant->id;
    (own ? yes : no).push_back(record.node(node));
  }
  if (lock->nodes.size() == 1) {
    return fmt::format("{}, but {}, the current master, did not hold its key", tail, listed(no));
  }
  return fmt::format("{}, but {} of {} servers held its key ({} needed){}{}", tail, yes.size(),
                     lock->nodes.size(), lock->quorum, no.empty() ? "" : "; missing on ",
                     listed(no));
}

void trace_lost_quorum(Chain& chain, const Record& record, const Witness& witness) {
  const Grant* grant = record.grant(witness.first_grant);
  if (grant == nullptr) return;
  add_acquired(chain, record, *grant, weight::kAcquire);
  const EventIndex index = index_after(record, witness.overlap.begin);
  add_key_loss(chain, record, *grant, record.masters(*grant->lock, index), index);
  add_effects(chain, record, {{grant->actor}, {}, grant->called, index}, weight::kIndirect);
  if (grant->last_renewed != kNoEvent && grant->last_renewed < index) {
    chain.add(grant->last_renewed, weight::kContext);
  }
}

// Returns the first other holder that acquired the lock after `change`, while the owner of the
// changed key was still in its critical section, or null.
const Grant* next_holder(const Record& record, const Witness& witness, EventIndex change) {
  const Grant* owner = record.grant(witness.second_grant);
  if (owner == nullptr || !owner->acquired) return nullptr;
  for (EventIndex i = change; i < owner->section_end && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::acquire_returned) || e.resource != owner->resource) continue;
    if (e.acquired() && e.actor != owner->actor) return record.grant(e.grant);
  }
  return nullptr;
}

std::string summarize_non_owner_write(const Record& record, const Witness& witness) {
  const EventIndex index =
      witness_event(record, witness, Kind::key_deleted, Kind::key_ttl_changed, Kind::key_set);
  const std::string a = record.actor(witness.first_actor);
  std::string owner = record.actor(witness.second_actor);
  std::string did = "modified";
  history::NodeId node = witness.node;
  history::Nanos at = witness.overlap.begin;
  std::string since;
  if (index != kNoEvent) {
    const Event& e = record.event(index);
    did = e.kind == Kind::key_deleted
              ? "deleted"
              : (e.kind == Kind::key_set ? "overwrote" : "changed the TTL of");
    node = e.node;
    at = e.at;
    const StoredKey* held = record.held_at(e.node, e.resource, index);
    if (held != nullptr) {
      since = fmt::format(" since {}", seconds(held->from));
      if (witness.second_actor == 0) owner = record.actor(held->actor);
    }
  }
  if (const Grant* next = next_holder(record, witness, index)) {
    since += fmt::format("; {} then acquired the lock while {} was still in its critical section",
                         record.actor(next->actor), owner);
  }
  return fmt::format("At {} {} {} the key {} on {}, owned by {}{}", seconds(at), a, did,
                     lock_name(record, witness), record.node(node), owner, since);
}

void trace_non_owner_write(Chain& chain, const Record& record, const Witness& witness) {
  const Grant* victim = record.grant(witness.second_grant);
  const EventIndex change =
      witness_event(record, witness, Kind::key_deleted, Kind::key_ttl_changed, Kind::key_set);
  if (victim != nullptr) {
    add_acquired(chain, record, *victim, weight::kAcquire);
    if (change != kNoEvent) {
      add_key_loss(chain, record, *victim, {record.event(change).node}, change + 1);
    }
  }
  if (const Grant* next = next_holder(record, witness, change))
    chain.add(next->returned, weight::kAcquire);
  const Grant* writer = record.grant(witness.first_grant);
  if (writer == nullptr || change == kNoEvent) return;
  add_acquired(chain, record, *writer, weight::kIndirect);
  const Event& e = record.event(change);
  if (!e.is(Kind::key_ttl_changed)) return;
  if (writer->acquired) add_key_loss(chain, record, *writer, {e.node}, change);
  chain.add_decisive(Mechanism::extended_by_non_owner, change,
                     fmt::format("{} changed the TTL of {}'s key on {}", record.actor(e.actor),
                                 record.actor(witness.second_actor), record.node(e.node)),
                     weight::kViolation);
}

// Returns true if the same key is recorded again later. A live run does this when it promotes a
// replica.
bool was_set_again(const Record& record, const StoredKey& stored, EventIndex before) {
  return std::any_of(&stored, record.keys.data() + record.keys.size(), [&](const StoredKey& later) {
    return later.node == stored.node && later.grant == stored.grant && later.set > stored.set &&
           later.set < before;
  });
}

std::string summarize_validity(const Record& record, const Witness& witness) {
  const EventIndex index =
      witness_event(record, witness, Kind::validity_checked, Kind::valid_until);
  const std::string client = record.actor(witness.first_actor);
  const std::string lock = lock_name(record, witness);
  if (index == kNoEvent) {
    return fmt::format(
        "At {} {} was granted a lease on {} that outlasts its key on a quorum of servers",
        seconds(witness.overlap.begin), client, lock);
  }
  const Event& e = record.event(index);
  if (e.validity_end() <= e.at) {
    return fmt::format("At {} {} was granted {}, although its lease had already ended at {}",
                       seconds(e.at), client, lock, seconds(e.validity_end()));
  }
  const history::LockSetup* setup = record.lock(e.resource);
  std::vector<history::NodeId> masters;
  if (setup != nullptr) masters = record.masters(*setup, index);
  std::string kept;
  for (const StoredKey& stored : record.keys) {
    if (stored.grant != witness.first_grant || stored.grant == 0) continue;
    if (setup != nullptr && !record.was_master(*setup, stored.node, index)) continue;
    if (was_set_again(record, stored, index)) continue;
    const auto deadline = std::find_if(stored.deadlines.rbegin(), stored.deadlines.rend(),
                                       [index](const auto& d) { return d.event < index; });
    if (deadline == stored.deadlines.rend() || deadline->deadline < 0) continue;
    const bool asked = setup == nullptr || contains(masters, stored.node);
    kept += fmt::format("{}{} until {}{}", kept.empty() ? ": " : ", ", record.node(stored.node),
                        seconds(deadline->deadline), asked ? "" : " (no longer the master)");
  }
  if (setup != nullptr && record.history.setup.claims.belief == history::Belief::ttl_from_reply) {
    kept += "; the client counts the TTL from the reply instead of the request";
  }
  return fmt::format(
      "At {} {}'s {} on {} was considered valid until {}, longer than a quorum of servers would "
      "keep its key{}",
      seconds(e.at), client, e.is(Kind::validity_checked) && e.renewal() ? "renewal" : "lease",
      lock, seconds(e.validity_end()), kept);
}

// Adds the time at which the key was due to expire on each master.
void trace_key_deadlines(Chain& chain, const Record& record, const Witness& witness) {
  const EventIndex violation = violation_index(record, witness);
  for (const StoredKey& stored : record.keys) {
    if (stored.grant != witness.first_grant || stored.grant == 0) continue;
    const history::LockSetup* lock = record.lock(stored.resource);
    if (lock != nullptr && !record.was_master(*lock, stored.node, violation)) continue;
    for (const StoredKey::Deadline& kept : stored.deadlines) {
      if (kept.at > witness.overlap.begin || kept.deadline < 0) continue;
      const std::string node = record.node(stored.node);
      const std::string client = record.actor(stored.actor);
      const std::string took = kept.event == stored.set
                                   ? fmt::format("{} stored {}'s key, due to expire", node, client)
                                   : fmt::format("{} changed {}'s key to expire", node, client);
      chain.add_decisive(Mechanism::other, kept.event,
                         fmt::format("{} at {}", took, seconds(kept.deadline)));
    }
  }
}

std::string summarize_loss_notification(const Record& record, const Witness& witness) {
  const EventIndex held = witness_event(record, witness, Kind::held_returned);
  const std::string client = record.actor(witness.first_actor);
  const std::string lock = lock_name(record, witness);
  const Grant* grant = record.grant(witness.first_grant);
  const bool expired = grant != nullptr && grant->window_end < held;
  const std::string ended =
      seconds(expired ? record.event(grant->window_end).at : witness.first.end);
  if (held != kNoEvent) {
    return fmt::format("At {} {}'s held() returned true for {}, although its lease had ended at {}",
                       seconds(record.event(held).at), client, lock, ended);
  }
  return fmt::format(
      "At {} {} kept running without being notified that {} was lost: its lease had ended at {}",
      seconds(witness.overlap.begin), client, lock, ended);
}

std::string summarize_zombie_renewal(const Record& record, const Witness& witness) {
  const EventIndex sent =
      witness_event(record, witness, Kind::renewal_sent, Kind::key_ttl_changed, Kind::key_set);
  const Grant* grant = record.grant(witness.first_grant);
  std::string after;
  if (grant != nullptr && grant->release_called != kNoEvent) {
    after = fmt::format("it had begun to release it at {}",
                        seconds(record.event(grant->release_called).at));
  } else if (grant != nullptr && grant->loss_notified != kNoEvent) {
    after = fmt::format("it had been notified of the loss at {}",
                        seconds(record.event(grant->loss_notified).at));
  } else {
    after = fmt::format("its lease had ended at {}", seconds(witness.first.end));
  }
  const bool changed = sent != kNoEvent && record.event(sent).kind != Kind::renewal_sent;
  return fmt::format("At {} {} {} {}, although {}",
                     seconds(sent == kNoEvent ? witness.overlap.begin : record.event(sent).at),
                     record.actor(witness.first_actor),
                     changed ? "still changed the key" : "sent a renewal of",
                     lock_name(record, witness), after);
}

// Describes the attempts during a wait that stored a key without acquiring the lock, or returns "".
std::string split_votes(const Record& record, history::ResourceId lock, check::Interval wait) {
  std::set<std::string> clients;
  for (const StoredKey& stored : record.keys) {
    if (stored.resource != lock || stored.from < wait.begin || stored.until >= wait.end) continue;
    clients.insert(record.actor(stored.actor));
  }
  if (clients.size() < 2) return "";
  return fmt::format("; {} split the votes, so that no attempt reached a quorum",
                     listed({clients.begin(), clients.end()}));
}

std::string summarize_progress(const Record& record, const Witness& witness) {
  const Grant* grant = record.grant(witness.first_grant);
  const std::string lock = lock_name(record, witness);
  std::string text = fmt::format(
      "{} waited {} for {} and no client acquired it, although no lease was valid",
      record.actor(witness.first_actor), span(witness.overlap.end - witness.overlap.begin), lock);
  text = fmt::format("From {} to {} {}", seconds(witness.overlap.begin),
                     seconds(witness.overlap.end), text);
  const history::LockSetup* setup = grant == nullptr ? nullptr : grant->lock;
  if (setup == nullptr) return text;
  const std::string split = split_votes(record, grant->resource, witness.overlap);
  const EventIndex index = index_after(record, witness.overlap.end - 1);
  std::vector<std::string> nodes, without_vote;
  std::string whose;
  for (const history::NodeId node : record.masters(*setup, index)) {
    const StoredKey* held = record.held_at(node, grant->resource, index);
    if (held == nullptr || (!split.empty() && held->from > witness.overlap.begin)) {
      if (recent_restart(record, *setup, node, witness.overlap.end) != kNoEvent) {
        without_vote.push_back(record.node(node));
      }
      continue;
    }
    nodes.push_back(record.node(node));
    whose = fmt::format("{}'s token{}", record.actor(held->actor),
                        held->deadlines.back().deadline == -1 ? " without TTL" : "");
  }
  if (!nodes.empty()) {
    text += fmt::format("; blocked by {} on {}", whose, listed(nodes));
  } else {
    text += split.empty() || setup->quorum == 1 ? "; no key was blocking it" : split;
  }
  if (without_vote.empty()) return text;
  return fmt::format("{}; free, but excluded from the quorum for {} after a restart: {}", text,
                     span(setup->restart_delay), listed(without_vote));
}

std::string summarize_bounded_calls(const Record& record, const Witness& witness) {
  const EventIndex called =
      witness_event(record, witness, Kind::acquire_called, Kind::release_called);
  const std::string client = record.actor(witness.first_actor);
  const std::string lock = lock_name(record, witness);
  if (called == kNoEvent) {
    return fmt::format("{}'s call on {}, made at {}, exceeded its time bound at {}", client, lock,
                       seconds(witness.first.begin), seconds(witness.overlap.begin));
  }
  const Event& e = record.event(called);
  return fmt::format("{}'s {} of {}, called at {}, had not returned within its bound of {} at {}",
                     client, e.kind == Kind::acquire_called ? "acquire" : "release", lock,
                     seconds(e.at), span(e.call_bound()), seconds(witness.overlap.begin));
}

std::string summarize_library_crash(const Record& record, const Witness& witness) {
  const EventIndex crash = witness_event(record, witness, Kind::process_crashed);
  const auto& notes = record.history.notes;
  const std::size_t note = crash == kNoEvent ? 0 : record.event(crash).note;
  return fmt::format("At {} {}'s lock library crashed the application{}",
                     seconds(witness.overlap.begin), record.actor(witness.first_actor),
                     note != 0 && note < notes.size() ? ": " + notes[note] : "");
}

std::string with_token(const Record& record, const Grant* grant, history::ActorId actor) {
  return fmt::format("{} had token {}", record.actor(actor), grant == nullptr ? 0 : grant->fencing);
}

std::string summarize_token_order(const Record& record, const Witness& witness) {
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  const std::string lock = lock_name(record, witness);
  if (first != nullptr && second != nullptr && first->fencing == second->fencing) {
    return fmt::format("{} and {} both got fencing token {} for {}",
                       record.actor(witness.first_actor), record.actor(witness.second_actor),
                       first->fencing, lock);
  }
  return fmt::format("{} for {}, and then {}: a later grant did not get a higher fencing token",
                     with_token(record, first, witness.first_actor), lock,
                     with_token(record, second, witness.second_actor));
}

std::string summarize_truthful_outcome(const Record& record, const Witness& witness) {
  const std::string client = record.actor(witness.first_actor);
  const std::string lock = lock_name(record, witness);
  const EventIndex returned =
      witness_event(record, witness, Kind::release_returned, Kind::acquire_returned);
  if (returned == kNoEvent)
    return fmt::format("{} received an incorrect result for {}", client, lock);
  const Event& event = record.event(returned);
  const bool release = event.kind == Kind::release_returned;
  return fmt::format(
      "At {} {}'s {} of {} returned \"{}\", which was not true at any time during the call",
      seconds(event.at), client, release ? "release" : "acquire", lock,
      release ? release_outcome_name(event.release_outcome())
              : acquire_outcome_name(event.acquire_outcome()));
}

std::string summarize_lost_update(const Record& record, const Witness& witness) {
  const std::string client = record.actor(witness.first_actor);
  return fmt::format(
      fmt::runtime(
          record.history.setup.evidence.resource
              ? "At {} {} overwrote {}, which {} had changed since {} had read it"
              : "At {} {} updated {} from the same value as {} had, so one update was lost"),
      seconds(witness.overlap.begin), client, record.resource(witness.resource),
      record.actor(witness.second_actor), client);
}

// Traces the overlap of two writers, ordered by when they acquired the lock.
void trace_writers(Chain& chain, const Record& record, const Witness& witness) {
  if (witness.second_grant == 0) return;
  Witness ordered = witness;
  const Grant* first = record.grant(witness.first_grant);
  const Grant* second = record.grant(witness.second_grant);
  if (first != nullptr && second != nullptr && second->returned < first->returned) {
    std::swap(ordered.first_grant, ordered.second_grant);
    std::swap(ordered.first_actor, ordered.second_actor);
  }
  trace_two_holders(chain, record, ordered, weight::kViolation);
}

// Adds the read that a write was based on, if that read was outside the writer's critical section.
void trace_unlocked_read(Chain& chain, const Record& record, const Witness& witness) {
  for (EventIndex i = index_after(record, witness.overlap.begin); i-- > 0;) {
    const Event& e = record.event(i);
    const bool read = e.kind == Kind::access_executed && e.is_accepted() && !e.is_write();
    if (!read || e.actor != witness.first_actor || e.resource != witness.resource) continue;
    if (e.grant == witness.first_grant) return;
    chain.add(i, weight::kFault,
              describe(record.history, e) +
                  (e.grant == 0 ? ", made without the lock" : ", made under an earlier lease"));
    return;
  }
}

std::string summarize_oversold(const Record& record, const Witness& witness) {
  const auto& workloads = record.history.setup.workloads;
  const auto stock = std::ranges::find(workloads, witness.resource, &history::Workload::resource);
  return fmt::format(
      "At {} {} sold an item from {}, which was already sold out (initial quantity: {})",
      seconds(witness.overlap.begin), record.actor(witness.first_actor),
      record.resource(witness.resource), stock == workloads.end() ? 0 : stock->start);
}

// Returns the value of the account after its last accepted write.
std::int64_t balance(const Record& record, const history::Workload& account) {
  std::int64_t value = account.start;
  for (const history::Event& e : record.history.events) {
    const bool written = e.kind == Kind::access_executed && e.is_accepted_write();
    if (written && e.resource == account.resource) value = e.value();
  }
  return value;
}

std::string summarize_sum(const Record& record, const Witness& witness) {
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<std::string> names;
  for (const history::Workload& account : record.history.setup.workloads) {
    if (!account.invariants.contains("sum")) continue;
    start += account.start;
    end += balance(record, account);
    names.push_back(record.resource(account.resource));
  }
  return fmt::format(
      "After all clients finished, {} held {} in total, not {} as at the start; the last write was "
      "{}'s to {} at {}",
      listed(names), end, start, record.actor(witness.first_actor),
      record.resource(witness.resource), seconds(witness.overlap.begin));
}

// Adds each client crash, together with that client's last accepted write.
void trace_partial_updates(Chain& chain, const Record& record, const Witness& witness) {
  const EventIndex violation = violation_index(record, witness);
  std::map<history::ActorId, EventIndex> last_write;
  for (EventIndex i = 0; i < violation; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::access_executed) && e.is_accepted_write()) last_write[e.actor] = i;
    if (!e.is(Kind::process_crashed) || !last_write.contains(e.actor)) continue;
    chain.add(last_write[e.actor], weight::kIndirect);
    chain.add_effects({i}, weight::kFault, describe(record.history, e));
  }
}

std::string summarize_runs_once(const Record& record, const Witness& witness) {
  const auto& events = record.history.events;
  const auto run =
      std::find_if(witness.events.begin(), witness.events.end(), [&](EventIndex index) {
        return index < events.size() && events[index].kind == Kind::access_executed;
      });
  if (run == witness.events.end()) {
    return fmt::format("{} was run again at {}", record.resource(witness.resource),
                       seconds(witness.overlap.begin));
  }
  const history::Event& first = record.event(*run);
  return fmt::format("{} was run at {} by {}, and again at {} by {}",
                     record.resource(witness.resource), seconds(first.at),
                     record.actor(first.actor), seconds(witness.overlap.begin),
                     record.actor(witness.first_actor));
}

}  // namespace

Explainer explainer(Invariant invariant) {
  constexpr HighlightedLanes kWriters{.second = true, .resource = true};
  switch (invariant) {
    case Invariant::mutual_exclusion:
    case Invariant::lease_exclusion:
      return {.summarize = invariant == Invariant::mutual_exclusion ? summarize_mutual_exclusion
                                                                    : summarize_lease_exclusion,
              .tracers = {trace_overlap},
              .lanes = {.second = true},
              .label = "overlap",
              .has_blame = true,
              .last_event_weight = weight::kFiller};
    case Invariant::stale_write:
      return {.summarize = summarize_stale_write,
              .tracers = {trace_stale_write},
              .lanes = kWriters,
              .has_blame = true,
              .last_event_weight = weight::kFiller};
    case Invariant::quorum_backed:
      return {.summarize = summarize_quorum_backed,
              .tracers = {trace_lost_quorum},
              .lanes = {.node = true},
              .label = "no quorum",
              .has_blame = true,
              .last_event_weight = weight::kContext};
    case Invariant::non_owner_write:
      return {summarize_non_owner_write, {trace_non_owner_write}, {.node = true}};
    case Invariant::zombie_renewal:
      return {summarize_zombie_renewal, {trace_client}};
    case Invariant::leak:
      return {summarize_leak, {trace_client, trace_leftover_keys}, {.first = false, .node = true}};
    case Invariant::progress:
      return {summarize_progress, {trace_client, trace_leftover_keys}};
    case Invariant::loss_notification:
      return {summarize_loss_notification, {trace_lost_quorum, trace_client}};
    case Invariant::validity:
      return {summarize_validity, {trace_key_deadlines, trace_client}};
    case Invariant::bounded_calls:
      return {summarize_bounded_calls, {trace_client}};
    case Invariant::library_crash:
      return {summarize_library_crash, {trace_client}};
    case Invariant::token_order:
      return {summarize_token_order, {trace_overlap}, {.second = true}};
    case Invariant::truthful_outcome:
      return {summarize_truthful_outcome, {trace_client}};
    case Invariant::lost_update:
      return {summarize_lost_update, {trace_writers, trace_unlocked_read, trace_client}, kWriters};
    case Invariant::oversold:
      return {summarize_oversold, {trace_writers, trace_unlocked_read, trace_client}, kWriters};
    case Invariant::sum:
      return {
          summarize_sum, {trace_writers, trace_partial_updates, trace_client}, {.resource = true}};
    case Invariant::runs_once:
      return {summarize_runs_once, {trace_writers, trace_client}, kWriters};
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace holdfast::report
