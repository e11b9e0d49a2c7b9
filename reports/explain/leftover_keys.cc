#include "reports/explain/leftover_keys.h"

#include <fmt/format.h>

#include "reports/check/record/effects.h"
#include "reports/explain/tracing.h"

namespace holdfast::report {
namespace {

// Explains a key that still existed at the time `until`: how it was set, and its owner's crash.
void add_leftover_key(Chain& chain, const Record& record, const StoredKey& key, Nanos until) {
  const EventIndex end = index_after(record, until);
  const std::string node = record.node(key.node);
  const std::string client = record.actor(key.setter);

  // Add the creation of the key. If only a later command added the TTL, mention no expiry.
  const bool expires = record.has_ttl(key);
  const Nanos first_deadline = record.deadlines(key).front().deadline;
  std::string expiry = expires ? "" : ", without TTL";
  if (first_deadline >= 0) expiry = ", to expire at " + seconds(first_deadline);
  const char* verb = record.event(key.set.event).actor != 0 ? "stored" : "loaded or replicated";
  chain.add(key.set.event, weight::kViolation,
            fmt::format("{} {} {}'s key{}", node, verb, client, expiry));
  if (chain.decisive() == kNoEvent) chain.mark_decisive(key.set.event);
  // If only the owner would have removed the key in time, even its crash after `end` is a cause.
  const bool needs_owner = !expires || record.deadline_before(key, end).exceeds_lease;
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
    summary.headline = fmt::format("{} {} and a TTL of {}, although the lease is {}", head, held,
                                   span(last.deadline - last.from), span(owner->lease));
  }

  // A key that a server drops may live on as a copy.
  if (key->removed.happened() && record.event(key->removed.event).is(Kind::key_dropped)) {
    return summary;
  }
  if (key->removed.happened()) {
    const bool is_replaced = record.event(key->removed.event).is(Kind::key_set);
    summary.details = {fmt::format("the key was {} at {}", is_replaced ? "replaced" : "removed",
                                   seconds(key->removed.at))};
  } else if (!record.has_ttl(*key)) {
    summary.details = {"still present at the end of the run, " + seconds(record.end)};
  }
  return summary;
}

// Explains each key that the diagnosis blames for still being there.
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
      if (key->grant == chain.diagnosis.grant && !chain.blames(Cause::none)) {
        add_leftover_key(chain, record, *key, until);
      }
    }
  }
}

}  // namespace holdfast::report
