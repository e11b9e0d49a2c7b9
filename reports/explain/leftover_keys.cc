#include "reports/explain/leftover_keys.h"

#include <fmt/format.h>

#include "reports/explain/causes.h"
#include "reports/explain/effects.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

// Returns the key's deadline just before `end` if it exceeds the lease, or else null.
const KeySpan* excessive_ttl(const Record& record, const StoredKey& stored, EventIndex end) {
  const KeySpan& last = record.deadline_before(stored, end);
  return last.exceeds_lease ? &last : nullptr;
}

std::string excess_text(const Record& record, const KeySpan& set) {
  return fmt::format("a TTL of {}, although the lease is {}", span(set.deadline - set.from),
                     span(record.grants[set.grant].lease));
}

// Adds an acquire that ran twice on the key's server, and a release that did not remove the key.
void add_owner_commands(Chain& chain, const Record& record, const StoredKey& stored,
                        const Grant& owner, EventIndex end) {
  const std::string node = record.node(stored.node);
  const std::string client = record.actor(owner.actor);
  int attempts = 0, commands = 0, changes = 0;
  bool acquiring = true, renewed = false;
  for (EventIndex i = owner.called.event; i < end; ++i) {
    const Event& e = record.event(i);
    if (e.actor != owner.actor || e.resource != owner.resource) continue;
    if (e.is(Kind::acquire_called) && i > owner.release_called.event) return;
    if (e.is(Kind::attempt_sent)) ++attempts;
    if (e.is(Kind::renewal_sent)) renewed = true;
    if (i > owner.returned.event &&
        e.is(Kind::renewal_sent, Kind::release_called, Kind::acquire_called))
      acquiring = false;
    if (e.node != stored.node) continue;
    if (e.is(Kind::key_deleted)) changes = -1;  // The deleting command is counted next.
    if (!e.is(Kind::command_executed)) continue;
    ++commands;
    if (e.changed_key()) ++changes;
    // With more commands than attempts, two changes may be the steps of a single attempt.
    if (acquiring && e.changed_key() && changes == 2 && commands <= attempts) {
      chain.add_decisive(
          Mechanism::acquire_ran_twice, i,
          fmt::format("{}'s acquire ran twice on {}: {} retried an attempt that also took effect",
                      client, node, client));
    } else if (i > owner.release_called.event && i > stored.set.event) {
      // The history does not show which request a command belongs to.
      const char* request = renewed && e.changed_key() ? "release or a delayed renewal" : "release";
      chain.add_decisive(Mechanism::key_left_behind, i,
                         fmt::format("{} ran {}'s {}, which {}", node, client, request,
                                     e.changed_key() ? "changed the key but did not delete it"
                                                     : "deleted nothing"));
    }
  }
}

// Adds the last extension of the key before `end`, if a client other than its owner made it.
void add_foreign_extension(Chain& chain, const Record& record, const StoredKey& stored,
                           EventIndex end) {
  const KeySpan& last = record.deadline_before(stored, end);
  if (last.previous == 0 || last.deadline <= record.key_spans[last.previous].deadline) return;
  const history::ActorId writer = record.event(last.opened).actor;
  if (writer == 0 || writer == stored.setter) return;
  chain.add_decisive(
      Mechanism::key_left_behind, last.opened,
      fmt::format("{} extended {}'s key on {} until {}", record.actor(writer),
                  record.actor(stored.setter), record.node(stored.node), seconds(last.deadline)),
      weight::kViolation);
}

void add_leftover_key(Chain& chain, const Record& record, const StoredKey& stored, EventIndex end) {
  const std::string node = record.node(stored.node);
  const std::string client = record.actor(stored.setter);
  const history::Nanos deadline = record.deadlines(stored).front().deadline;
  const bool expires = record.has_ttl(stored);
  const char* verb = record.event(stored.set.event).actor != 0 ? "stored" : "loaded or replicated";
  const KeySpan* excess = excessive_ttl(record, stored, end);
  if (excess != nullptr) {
    chain.add_decisive(
        Mechanism::long_ttl, excess->opened,
        fmt::format("{} gave its key on {} {}", client, node, excess_text(record, *excess)),
        weight::kViolation);
  }
  std::string expiry = expires ? "" : ", without TTL";  // A later command may have added the TTL.
  if (deadline >= 0) expiry = ", to expire at " + seconds(deadline);
  chain.add_decisive(expires ? Mechanism::key_left_behind : Mechanism::key_without_ttl,
                     stored.set.event, fmt::format("{} {} {}'s key{}", node, verb, client, expiry),
                     weight::kViolation);
  add_foreign_extension(chain, record, stored, end);
  if (const Grant* owner = record.grant_at(stored.grant))
    add_owner_commands(chain, record, stored, *owner, end);
  add_effects(chain, record, {{stored.setter}, {stored.node}, 0, end}, weight::kFault);
  // Only the owner would have removed such a key in time, so even a later crash is a cause.
  const EventIndex crash = record.next({Kind::process_crashed, stored.setter}, stored.set.event);
  if ((!expires || excess != nullptr) && crash < stored.removed.event)
    chain.add_effect(crash, weight::kFault);
}

}  // namespace

// Says which rule the key broke: it had no TTL, a TTL above the lease, or it outlasted its release.
Summary summarize_leak(const Record& record, const check::Witness& witness) {
  const std::string client = record.actor(witness.first_actor);
  const std::string head =
      fmt::format("At {} {}", seconds(witness.overlap.begin), record.node(witness.node));
  const std::string held =
      fmt::format("held {} with {}'s token", record.resource(witness.resource), client);
  Summary summary{
      fmt::format("{} still {}, after {} had released or abandoned the lock", head, held, client)};

  const EventIndex index = index_after(record, witness.overlap.begin);
  const StoredKey* key = record.held_at(witness.node, witness.resource, index);
  if (key == nullptr) return summary;
  if (!record.has_ttl(*key)) {
    summary.headline =
        fmt::format("{} {} and no TTL, so Redis itself would not free the lock", head, held);
  } else if (const KeySpan& last = record.deadline_before(*key, index); last.exceeds_lease) {
    summary.headline = fmt::format("{} {} and {}", head, held, excess_text(record, last));
  }

  if (key->removed.happened()) {
    summary.details = {"the key was removed at " + seconds(key->removed.at)};
  } else if (!record.has_ttl(*key)) {
    summary.details = {"still present at the end of the run, " + seconds(record.end)};
  }
  return summary;
}

void trace_leftover_keys(Chain& chain, const Record& record, const check::Witness& witness) {
  const EventIndex index = index_after(record, witness.overlap.begin);
  const Grant* grant = record.grant(witness.first_grant);
  const history::ResourceId lock = grant != nullptr ? grant->resource : witness.resource;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (witness.node != 0 && node.node != witness.node) continue;
    // A key that blocks a waiter is still there at the end of the wait.
    const EventIndex end = witness.node != 0 ? index : index_after(record, witness.overlap.end - 1);
    if (const StoredKey* stored = record.held_at(node.node, lock, end))
      add_leftover_key(chain, record, *stored, end);
  }
}

}  // namespace holdfast::report
