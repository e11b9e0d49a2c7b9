// Finds key-left-behind. The rule is that no lock key remains after its owner is done with it.
//
// 1. No key outlives a release or a failed acquire by 250 ms, unless its owner has sent the command
//    that removes it. A released key may stay until LockSetup::min_hold has passed. A lost request
//    may leave a key until it expires, so this rule applies only if:
//    - the client was undisturbed from the start of the acquire on; or
//    - a successful release reached a quorum of the keys, which all remained. In a shared lock, a
//      member that an unanswered attempt added does not count; or
//    - a stray write (see stray_writes.h) created or prolonged the key.
// 2. No lock key lacks a TTL for longer than one request timeout while its owner has no call in
//    progress. This also applies if the owner has crashed or cannot reach the node, because nothing
//    else would free the lock. Time does not count while the node is down.
// 3. No client gives its key a TTL that exceeds the declared lease by more than a margin (see
//    thresholds.h), unless it corrects the TTL before the acquire returns.
//
// Keys on replicas, keys with an unknown owner and bookkeeping such as fencing counters are
// ignored.
//
// Not checked if no grant with a key has ended, if such a key is unexpired when the run ends, or if
// only a fault excuses one.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "reports/check/context.h"
#include "reports/check/stray_writes.h"

namespace holdfast::check {
namespace {

// Reports that the key existed during `leaked`, although its owner was done with it at event `end`.
Finding& report_leak(CheckContext& context, const KeySpan& span, Interval leaked, EventIndex end) {
  const Grant& grant = context.grant(span.grant);
  Finding& finding = context.add_violation();
  finding.resource = context.lock(span.lock).resource;
  finding.node = span.node;
  finding.first_actor = grant.actor;
  finding.first_grant = grant.id;
  finding.first = {span.from, span.to};
  finding.overlap = leaked;
  add_event(finding, span.opened);
  add_event(finding, end);
  add_event(finding, span.closed);
  return finding;
}

// Tracks whether the run lasted long enough to see leftover keys disappear.
struct Leftovers {
  bool any = false;        // At least one key disappeared during the run.
  Nanos beyond = 0;        // The longest remaining TTL among keys that outlast the run.
  bool unbounded = false;  // A key without a known expiry time outlasts the run.

  // Adds a key that its owner stopped needing at `over`.
  void add(const CheckContext& context, const KeySpan& span, Moment over) {
    if (!over.happened()) return;
    const Nanos due = span.deadline;
    if (span.closed != kNoEvent || (due >= 0 && due <= context.timeline.end)) {
      any = true;
    } else if (due < 0) {
      unbounded = true;
    } else {
      beyond = std::max(beyond, due - over.at);
    }
  }
  std::string reason() const {
    if (unbounded) return "a key with an unknown expiry time outlasted the run";
    if (beyond > 0) {
      return "the time bound of " + format_seconds(beyond) + " extends past the end of the run";
    }
    return any ? "" : "every lock key was still in use at the end";
  }
};

// Returns the span in which the key outlived its grant by the grace period, and the end of that
// period. Returns nothing if the key was removed in time, or its process still uses it.
std::optional<std::pair<const KeySpan*, Nanos>> overstay(CheckContext& context,
                                                         const StoredKey& key) {
  const Grant& grant = context.grant(key.grant);
  if (key.grant == 0 || !grant.finished().happened()) return std::nullopt;
  // min_hold counts from the acquire. If it is a whole lease or more, the key is simply left to
  // expire, and may have been renewed until the release. Count from the release in that case.
  const Moment& since = grant.setup->min_hold >= grant.lease ? grant.finished() : grant.returned;
  const Nanos kept_until = grant.acquired ? since.at + grant.setup->min_hold : 0;
  const Nanos due = std::max({grant.finished().at, kept_until, key.set.at}) + kBackgroundGrace +
                    context.history.setup.slack;
  if (key.removed.at <= due || grant.time_of({}, INT64_MAX) <= due) return std::nullopt;

  // Skip a key whose command has no recorded send time, because a slow network would then look like
  // a slow cleanup.
  const Event& creation = context.event(key.set.event);
  if (creation.is_command() && creation.actor != 0 && creation.connection() == 0) {
    return std::nullopt;
  }

  if (key.removed.happened()) {
    const Event& removal = context.event(key.removed.event);
    const bool is_own = removal.is(Kind::key_deleted) && removal.actor == key.setter;
    if (is_own && removal.sent_at() <= due) return std::nullopt;
  }

  const std::vector<KeySpan>& spans = context.timeline.key_spans;
  KeySpanIndex index = key.last_span;
  while (spans[index].from > due) index = spans[index].previous;
  if (!spans[index].visible) return std::nullopt;
  return std::pair(&spans[index], due);
}

// Returns true if the grant's release succeeded, and a command of it ran on the node. A driver's
// library may hide the failure of a later command, so its release must have changed the key.
bool survived_release(const CheckContext& context, const Grant& grant, NodeId node) {
  if (grant.release_outcome != history::ReleaseOutcome::released) return false;
  for (EventIndex i = grant.release_called.event; i < grant.release_returned.event; ++i) {
    const Event& command = context.event(i);
    if (!command.is(Kind::command_executed) || command.node != node || command.grant != grant.id) {
      continue;
    }
    if (command.call() == history::Call::release &&
        (grant.records_requests || command.changed_key())) {
      return true;
    }
  }
  return false;
}

// Returns true if the clean-up of a failed acquire may still be queued behind its WAIT at `due`.
// The server times a WAIT by its wall clock, so a fault of that clock can prolong the WAIT.
bool may_be_stuck_in_wait(const CheckContext& context, const Grant& grant, NodeId node, Nanos due) {
  if (grant.acquired || grant.setup->replicas == 0) return false;
  return std::ranges::any_of(context.timeline.disruptions, [&](EventIndex index) {
    const Event& event = context.event(index);
    return event.changes_clock() && event.node == node && event.at <= due;
  });
}

// Checks the first two cases of rule 1. Returns true if a fault excused some key.
bool check_outlived_grants(CheckContext& context) {
  bool excused = false;
  OverlapIndex adopted;  // By token: when a later grant relied on a key with that token.
  std::map<GrantIndex, std::set<NodeId>> spared;  // The nodes on which a release left the key.

  for (const StoredKey& key : context.timeline.keys) {
    const auto found = overstay(context, key);
    if (!found) continue;
    const auto [span, due] = *found;
    const Grant& grant = context.grant(key.grant);

    // A key is not left over while a later grant of its process relies on it.
    if (adopted.empty()) {
      for (const GrantIndex index : context.timeline.acquired) {
        const Grant& holder = context.grant(index);
        adopted.add(holder.token, {holder.called.at, holder.section.end});
      }
      adopted.build();
    }
    const bool is_adopted = context.is_in_use(grant.actor, key.lock, due, 0) &&
                            adopted.overlaps(key.token, {due, due + 1}, OverlapIndex::kNoOwner);
    if (is_adopted) continue;

    // A fault excuses the leftover key, unless a release reported success although it reached a
    // quorum of nodes and left the key on them.
    const bool was_spared = key.set.before(grant.returned) &&
                            (!grant.setup->is_shared() || key.token == grant.token) &&
                            survived_release(context, grant, key.node);
    if (was_spared) spared[key.grant].insert(key.node);
    const bool was_disturbed = context.is_disturbed(grant, {grant.called.at, due}) ||
                               may_be_stuck_in_wait(context, grant, key.node, due);
    const bool has_no_excuse =
        (was_spared && spared[key.grant].size() >= grant.setup->quorum) || !was_disturbed;
    if (has_no_excuse) {
      report_leak(context, *span, {due, key.removed.at}, grant.finished().event);
    } else if (!grant.tracks_lease()) {
      excused = true;
    }
  }
  return excused;
}

// Checks the last case of rule 1.
void check_stray_keys(CheckContext& context) {
  for (const KeySpanIndex index : find_stray_writes(context)) {
    const KeySpan& span = context.timeline.key_spans[index];
    const bool is_undone = span.closed != kNoEvent &&
                           context.event(span.closed).is(Kind::key_deleted) &&
                           span.to - span.from <= kBackgroundGrace;
    if (is_undone) continue;
    report_leak(context, span, {span.from, span.to}, context.grant(span.grant).finished().event);
  }
}

// Returns when the key was removed or its node crashed.
Nanos held_until(const CheckContext& context, const KeySpan& span) {
  for (const EventIndex index : context.timeline.disruptions_from(span.opened)) {
    const Event& event = context.event(index);
    if (event.at >= span.to) break;
    if (event.kind == Kind::node_crashed && event.node == span.node) return event.at;
  }
  return span.to;
}

// Checks rule 2 for one interval without a call in progress. Returns true on a violation.
bool check_idle_interval(CheckContext& context, const KeySpan& span, Moment since, Nanos until) {
  const Nanos to = std::min(held_until(context, span), until);
  // A successful acquire on a single node leaves no command in flight that a busy host could delay.
  const history::LockSetup& lock = context.lock(span.lock);
  const bool settled = context.grant(span.grant).acquired && lock.nodes.size() == 1;
  const Nanos slack = settled ? 0 : context.history.setup.slack;
  const Nanos from = std::max(span.from, since.at) + lock.request_timeout + slack;
  if (from >= to) return false;
  report_leak(context, span, {from, to}, since.event);
  return true;
}

// Checks rule 3, and notes a TTL with a small margin. Returns true on a violation.
bool check_long_ttl(CheckContext& context, const KeySpan& span) {
  const Grant& grant = context.grant(span.grant);
  if (span.ttl_excess <= 0 || context.event(span.opened).actor != grant.actor) return false;

  const Nanos slack = context.history.setup.slack;
  if (!grant.tracks_lease() && span.ttl_excess <= largest_ttl_margin(grant.lease) + slack) {
    // A wrong clock can make an absolute expiry time look like a margin.
    const auto is_clock = [&](EventIndex index) { return context.event(index).changes_clock(); };
    const bool is_deliberate = span.ttl_excess > harmless_drift(grant.lease) + kRounding + slack &&
                               std::ranges::none_of(context.timeline.disruptions, is_clock);
    if (is_deliberate) {
      context.result.ttl_margin = std::max(context.result.ttl_margin, span.ttl_excess);
    }
    return false;
  }
  if (!span.exceeds_lease) return false;

  // The owner may still correct the TTL until its acquire returns.
  const Moment idle = grant.returned.happened() ? grant.returned : grant.crashed;
  if (!idle.happened() || span.to <= std::max(span.from, idle.at)) return false;
  report_leak(context, span, {span.from, span.to}, kNoEvent).seen = Cause::long_ttl;
  return true;
}

// Checks rule 2 in the two periods without a call in progress: from the acquire to the release
// call, and after the release. Reports at most one violation.
void check_missing_ttl(CheckContext& context, const KeySpan& span, Leftovers& leftovers) {
  const Grant& grant = context.grant(span.grant);
  Moment idle = grant.returned.happened() ? grant.returned : grant.crashed;
  leftovers.add(context, span, idle);
  if (!idle.happened()) return;

  const bool releases = grant.release_called.happened();
  if (check_idle_interval(context, span, idle, releases ? grant.release_called.at : span.to)) {
    return;
  }
  if (!releases) return;
  idle = grant.release_returned.happened() ? grant.release_returned : grant.crashed;
  if (idle.happened()) check_idle_interval(context, span, idle, span.to);
}

}  // namespace

// Applies the rules to each span of a key that clients could see and whose owner is known.
void check_key_left_behind(CheckContext& context) {
  const auto& key_spans = context.timeline.key_spans;
  Leftovers leftovers;

  for (std::size_t i = 1; i < key_spans.size(); ++i) {
    if (!key_spans[i].visible || key_spans[i].grant == 0) continue;
    if (key_spans[i].deadline == kNoTtl) {
      check_missing_ttl(context, key_spans[i], leftovers);
    } else if (!check_long_ttl(context, key_spans[i])) {
      const Grant& owner = context.grant(key_spans[i].grant);
      const Moment& done = owner.acquired ? owner.release_called : owner.returned;
      leftovers.add(context, key_spans[i], done.happened() ? done : owner.crashed);
    }
  }
  const bool excused = !context.has_violation() && check_outlived_grants(context);
  if (!context.has_violation()) check_stray_keys(context);
  if (excused) return context.finish("a key outlived its call, but a fault may be the cause");
  context.finish(key_spans.size() > 1 ? leftovers.reason() : "no lock key");
}

}  // namespace holdfast::check
