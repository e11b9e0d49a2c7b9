#include "reports/explain/leftover_keys.h"

#include <fmt/format.h>

#include "reports/explain/commands.h"
#include "reports/explain/effect_steps.h"
#include "reports/explain/tracing.h"

namespace holdfast::report {
namespace {

std::string excess_text(const Record& record, const KeySpan& set) {
  return fmt::format("a TTL of {}, although the lease is {}", span(set.deadline - set.from),
                     span(record.grants[set.grant].lease));
}

// Adds the owner's commands on the key's server from its release until `end`. None removed the key.
void add_failed_release(Chain& chain, const Record& record, const StoredKey& key,
                        const Grant& owner, EventIndex end) {
  for (EventIndex i = std::max(owner.release_called.event, key.set.event); i < end; ++i) {
    const Event& e = record.event(i);
    if (e.actor != owner.actor || e.resource != owner.resource) continue;
    if (e.is(Kind::acquire_called)) return;
    if (e.node != key.node || !e.is(Kind::command_executed)) continue;

    const char* request = e.call() == history::Call::release ? "release" : "command";
    if (e.call() == history::Call::lease) request = "delayed renewal";
    const char* result =
        e.changed_key() ? "changed the key but did not delete it" : "deleted nothing";
    if (chain.blames(Cause::key_left_behind)) chain.mark_decisive(i);
    chain.add(i, weight::kKeyLoss,
              fmt::format("{} ran {}'s {}, which {}", record.node(key.node),
                          record.actor(owner.actor), request, result));
  }
}

// Adds the key's last change of TTL before `end`, if it was an extension by a client other than the
// key's owner.
void add_foreign_extension(Chain& chain, const Record& record, const StoredKey& key,
                           EventIndex end) {
  const KeySpan& last = record.deadline_before(key, end);
  const bool extended =
      last.previous != 0 && last.deadline > record.key_spans[last.previous].deadline;
  const history::ActorId writer = record.event(last.opened).actor;
  if (!extended || writer == 0 || writer == key.setter) return;

  chain.add(last.opened, weight::kViolation,
            fmt::format("{} extended {}'s key on {} until {}", record.actor(writer),
                        record.actor(key.setter), record.node(key.node), seconds(last.deadline)));
}

// Points to the faulty command, unless that is the one behind the chain's decisive step.
void blame_command(Chain& chain, const Record& record, const StoredKey& key, Nanos until) {
  // A key that was loaded or replicated goes back to an earlier one with the same token.
  EventIndex origin = key.set.event;
  for (const StoredKey& one : record.keys) {
    const bool is_source = one.token == key.token && one.set.event <= key.set.event;
    if (is_source && record.event(one.set.event).actor != 0) origin = one.set.event;
  }

  if (key.grant != chain.diagnosis.grant) return;

  // A later write may have removed the TTL.
  const EventIndex blamed = chain.diagnosis.event;
  if (blamed != kNoEvent && record.event(blamed).actor != 0) origin = blamed;
  if (chain.blames(Cause::key_without_ttl) && record.event(origin).is_command()) {
    chain.culprit = suspect_write(record, origin, until);
  } else if (chain.diagnosis.event == kNoEvent) {
    // The owner's last command should have removed the key.
    chain.culprit = {record.grant_at(key.grant), until, record.event(origin).node, kNoEvent,
                     origin};
  }
}

// Explains a key that still existed at the time `until`: how it was set, and why nothing had
// removed it.
void add_leftover_key(Chain& chain, const Record& record, const StoredKey& key, Nanos until) {
  const EventIndex end = index_after(record, until);
  const std::string node = record.node(key.node);
  const std::string client = record.actor(key.setter);

  // Add the command that gave the key a longer TTL than the lease, if there was one.
  const KeySpan& current = record.deadline_before(key, end);
  if (current.exceeds_lease) {
    chain.add(current.opened, weight::kViolation,
              fmt::format("{} gave its key on {} {}", client, node, excess_text(record, current)));
  }

  // Add the creation of the key. If only a later command added the TTL, mention no expiry.
  const bool expires = record.has_ttl(key);
  const Nanos first_deadline = record.deadlines(key).front().deadline;
  std::string expiry = expires ? "" : ", without TTL";
  if (first_deadline >= 0) expiry = ", to expire at " + seconds(first_deadline);
  const char* verb = record.event(key.set.event).actor != 0 ? "stored" : "loaded or replicated";
  chain.add(key.set.event, weight::kViolation,
            fmt::format("{} {} {}'s key{}", node, verb, client, expiry));
  if (chain.decisive() == kNoEvent && key.grant == chain.diagnosis.grant) {
    chain.mark_decisive(key.set.event);
  }
  if (chain.blames(Cause::acquire_ran_twice) && key.grant == chain.diagnosis.grant) {
    chain.add(
        chain.diagnosis.event, weight::kKeyLoss,
        fmt::format("{}'s acquire ran twice on {}: {} retried an attempt that also took effect",
                    client, node, client));
  }

  // Add the commands that prolonged the key or failed to delete it, and the faults on its owner and
  // its server.
  add_foreign_extension(chain, record, key, end);
  if (const Grant* owner = record.grant_at(key.grant)) {
    add_failed_release(chain, record, key, *owner, end);
  }

  blame_command(chain, record, key, until);
  add_effects(chain, record, {.actors = {key.setter}, .nodes = {key.node}, .to = end},
              weight::kFault);

  // If only the owner would have removed the key in time, even its crash after `end` is a cause.
  const bool needs_owner = !expires || current.exceeds_lease;
  const EventIndex crash = record.next({Kind::process_crashed, key.setter}, key.set.event);
  if (needs_owner && crash < key.removed.event) chain.add_effect(crash, weight::kFault);
}

}  // namespace

// Says which rule the key broke: it had no TTL, a TTL above the lease, or it outlasted its release.
Summary summarize_key_left_behind(const Record& record, const check::Finding& finding) {
  const std::string client = record.actor(finding.first_actor);
  const std::string head =
      fmt::format("At {} {}", seconds(finding.overlap.begin), record.node(finding.node));
  const std::string held =
      fmt::format("held {} with {}'s token", record.resource(finding.resource), client);
  const Grant* owner = record.grant(finding.first_grant);
  const std::string ending = owner == nullptr ? "" : ending_text(*owner, finding.overlap.begin);
  Summary summary{fmt::format("{} still {}", head, held)};
  if (!ending.empty()) {
    summary.headline += fmt::format(", although {} was done with the lock: {}", client, ending);
  }

  const EventIndex index = index_after(record, finding.overlap.begin);
  const StoredKey* key =
      owner == nullptr ? nullptr : record.own_key_at(finding.node, *owner, index);
  if (key == nullptr) return summary;
  if (!record.has_ttl(*key)) {
    summary.headline =
        fmt::format("{} {} and no TTL, so Redis itself would not free the lock", head, held);
  } else if (const KeySpan& last = record.deadline_before(*key, index);
             finding.seen == Cause::long_ttl) {
    summary.headline = fmt::format("{} {} and {}", head, held, excess_text(record, last));
  }

  if (key->removed.happened()) {
    summary.details = {"the key was removed at " + seconds(key->removed.at)};
  } else if (!record.has_ttl(*key)) {
    summary.details = {"still present at the end of the run, " + seconds(record.end)};
  }
  return summary;
}

// Explains each key of the finding's lock that should no longer have existed.
void trace_leftover_keys(Chain& chain, const Record& record, const check::Finding& finding) {
  const Grant* grant = record.grant(finding.first_grant);
  const history::ResourceId lock = grant != nullptr ? grant->resource : finding.resource;

  // The finding is about a leftover key or about a blocked waiter. The first kind names one node,
  // and begins when the key is overdue. The second names no node, and the keys that count are those
  // that still exist at the end of the wait.
  const bool is_leak = finding.node != 0;
  const Nanos until = is_leak ? finding.overlap.begin : finding.overlap.end - 1;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (is_leak && node.node != finding.node) continue;
    for (const StoredKey* key : record.keys_at(node.node, lock, index_after(record, until))) {
      // A key that its holder still relies on is in a waiter's way, but not left over.
      const Grant& owner = record.grants[key->grant];
      const bool is_in_use = owner.acquired && owner.section.begin <= until &&
                             until < owner.section.end &&
                             (!owner.window_known || until < owner.window.end);
      // An attempt's key that its owner is about to undo blocks nobody.
      const bool is_undone = key->removed.happened() && key->set.at >= finding.overlap.begin &&
                             key->setter == finding.first_actor &&
                             key->removed.at - key->set.at <= check::kBackgroundGrace;
      if (is_leak ? key->setter == finding.first_actor : !is_in_use && !is_undone) {
        add_leftover_key(chain, record, *key, until);
      }
    }
  }
}

}  // namespace holdfast::report
