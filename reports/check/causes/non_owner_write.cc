// Finds non-owner-write. The rule is that no client deletes, overwrites or changes the TTL of an
// unexpired lock key that belongs to another grant. Expiry, eviction, resync and operator commands
// do not count.
//
// A key belongs to the client that set it, even if all clients use the same token. A single process
// violates the check if one of its grants overwrites or deletes the key of another that has not
// been released. A library may queue commands and send them during a later call, so except for the
// lock core, that other grant must be holding the lock.
//
// Not checked if no lock key was set or acquire was called fewer than two times.
#include <algorithm>

#include "reports/check/context.h"

namespace holdfast::check {
namespace {

// Returns true if the command behind a deletion counts for the key's owner and has its token. The
// deletion itself may count for another caller that was releasing at that time.
bool is_sent_by_owner(const CheckContext& context, EventIndex deletion, const KeySpan& key) {
  const auto& events = context.history.events;
  const auto command = std::find_if(events.begin() + deletion, events.end(), [](const Event& one) {
    return one.is(Kind::command_executed);
  });
  return command != events.end() && command->node == events[deletion].node &&
         command->command == events[deletion].command && command->actor != events[deletion].actor &&
         command->actor == context.grant(key.grant).actor && command->token == key.token;
}

// Returns true if a client's write to its own key `before` came from another of its grants.
bool own_grants_differ(const CheckContext& context, const KeyWrite& write, const KeySpan& before) {
  const Event& event = context.event(write.event);
  if (before.grant == 0) return false;
  const Grant& owner = context.grant(before.grant);
  const bool holds = owner.acquired && owner.returned.event < write.event &&
                     write.event < std::min(owner.release_called.event, owner.section_end);
  if (!holds && !owner.tracks_lease()) return false;

  // An overwrite counts if it stores the token of an unrelated grant.
  if (event.kind == Kind::key_set) {
    const KeySpan& after = context.timeline.key_spans[write.next];
    return after.token != before.token && after.grant != 0 &&
           context.grant(after.grant).outer != owner.outer;
  }

  // A deletion counts if an unrelated grant made it before the key's own release.
  if (event.kind != Kind::key_deleted || is_sent_by_owner(context, write.event, before)) {
    return false;
  }
  const GrantIndex writer = context.timeline.find(event.actor, event.grant);
  const bool released = owner.release_sent.happened() || owner.release_called.happened();
  return writer != 0 && context.grant(writer).outer != owner.outer && (holds || !released);
}

// Returns the grant that made the write: the owner of the new key, or else the event's grant, or
// else the client's latest acquire call.
GrantIndex writing_grant(const CheckContext& context, const KeyWrite& write, LockIndex lock) {
  const Event& event = context.event(write.event);
  if (event.kind == Kind::key_set && context.timeline.key_spans[write.next].grant != 0) {
    return context.timeline.key_spans[write.next].grant;
  }
  if (const GrantIndex known = context.timeline.find(event.actor, event.grant); known != 0) {
    return known;
  }
  return context.timeline.latest_before(event.actor, lock, write.event);
}

// Reports a write to another grant's key. The writer is the finding's first party, and the key's
// owner the second.
void report_write(CheckContext& context, const KeyWrite& write, const KeySpan& before) {
  const Event& event = context.event(write.event);
  const GrantIndex writer = writing_grant(context, write, before.lock);
  Finding& finding = context.add_violation_at(write.event, writer);
  finding.resource = event.resource;
  finding.node = event.node;
  finding.first = context.grant(writer).window;

  finding.second_actor = before.setter;
  finding.second_grant = context.grant(before.grant).id;
  finding.second = context.grant(before.grant).window;
  add_event(finding, before.opened);
}

}  // namespace

// Reports each client command that changed a key of another client or another grant.
void check_non_owner_write(CheckContext& context) {
  for (const KeyWrite& write : context.timeline.key_writes) {
    const KeySpan& before = context.timeline.key_spans[write.previous];
    const ActorId writer = context.event(write.event).actor;
    if (before.setter == 0) continue;
    if (!context.timeline.same_process(before.setter, writer) ||
        own_grants_differ(context, write, before)) {
      report_write(context, write, before);
    }
  }

  // Element 0 of both lists is unused.
  if (context.timeline.key_spans.size() <= 1) return context.finish("no lock key");
  const bool contended =
      context.timeline.grants.size() > 2 || context.history.setup.is_application();
  context.finish(contended ? "" : "no contention");
}

}  // namespace holdfast::check
