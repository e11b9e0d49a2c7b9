#include "reports/explain/facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "reports/explain/commands.h"

namespace holdfast::report {
namespace {

// Returns true if the event ends a call with a failure. An acquire that merely finds the lock taken
// does not count as a failure.
bool is_failed_call(const Event& event) {
  if (event.is(Kind::acquire_returned)) return !event.acquired() && event.note != 0;
  if (event.is(Kind::release_returned)) {
    return event.release_outcome() != history::ReleaseOutcome::released;
  }
  return event.is(Kind::renewal_failed) ||
         (event.is(Kind::held_returned) && event.reentry_failed());
}

// The call in which a bug showed. For two holders, it is the later one's acquire.
struct HarmedCall {
  HarmedCall(const Record& of, const check::Finding& bug)
      : record(of), grant(of.grant(bug.first_grant)), kind(bug.harmed_call), time(bug.first) {
    const Grant* const other = record.grant(bug.second_grant);
    if (bug.harmed == Property::mutual_exclusion || bug.harmed == Property::token_order ||
        bug.harmed == Property::validity) {
      if (other != nullptr && grant->returned.before(other->returned)) grant = other;
      kind = LockCall::acquire;
      time = {grant->called.at, grant->returned.at};
    }
    // What a stalled call sends when it finally goes on does not matter.
    if (time.begin < bug.overlap.end) time.end = std::min(time.end, bug.overlap.end);
    if (grant != nullptr && kind != LockCall::hold) {
      sent = commands_during(record, grant->actor, time);
    }
  }

  // Returns true if the call certainly sent no command. The recorded messages may be incomplete, so
  // this also requires that no server executed a command from the caller's process.
  bool sent_nothing() const {
    const history::History& history = record.history;
    const bool has_messages =
        history.setup.world == history::World::sim && !history.messages.empty();
    return has_messages && grant != nullptr && kind != LockCall::hold && sent.empty() &&
           std::ranges::none_of(history.events, [&](const Event& event) {
             return event.is_command() && event.actor != 0 &&
                    record.same_process(event.actor, grant->actor) &&
                    event.sent_at() >= time.begin && event.sent_at() < time.end;
           });
  }

  // Returns true if another caller in the same process may have sent the commands.
  bool shares_commands() const {
    return std::ranges::any_of(record.all_grants(), [&](const Grant& other) {
      return other.actor != grant->actor && record.same_process(other.actor, grant->actor) &&
             other.called.at <= time.end &&
             other.time_of(other.finished(), record.end) >= time.begin;
    });
  }

  // Returns the first failed call of the caller's last hold or, if there was none, of the last hold
  // in its process. May return null.
  const Event* earlier_failure() const {
    const Grant *own = nullptr, *of_process = nullptr;
    for (const check::GrantIndex index : record.of_lock[grant->lock].acquired) {
      const Grant& hold = record.grants[index];
      if (&hold == grant || hold.returned.at > time.end) break;
      if (hold.actor == grant->actor) own = &hold;
      if (record.same_process(hold.actor, grant->actor)) of_process = &hold;
    }
    for (const Grant* const hold : {own, of_process}) {
      for (const Event& event : record.history.events) {
        if (hold == nullptr || event.at > time.end) break;
        if (event.grant == hold->id && is_failed_call(event)) return &event;
      }
    }
    return nullptr;
  }

  // Returns the part of Finding::origin that follows the call's name, such as " DEL", or "" if it
  // is unknown.
  std::string origin() const {
    if (!sent_nothing()) {
      return sent.empty() || shares_commands() ? "" : " " + name_of(*sent.back());
    }
    const Event* const failure = earlier_failure();
    if (failure == nullptr) return " without a command";
    return failure->is(Kind::release_returned) ? " after failed release" : " after failed renewal";
  }

  const Record& record;
  const Grant* grant;  // Null if the bug is about no acquire, like a crash before the first.
  LockCall kind;
  check::Interval time;
  std::vector<const history::Message*> sent;  // By the caller's process.
};

// Describes the last change of the lock's key on a master before the event `end`. Skips the
// key that `newcomer` has created, because what matters is why the lock was free.
std::string last_change_text(const Record& record, const Grant& grant, EventIndex end,
                             history::GrantId newcomer) {
  const history::Evidence& evidence = record.history.setup.evidence;
  if (!evidence.server_keys) return "Not followed: " + evidence.key_gap;
  for (EventIndex i = end; i-- > 0;) {
    const Event& event = record.event(i);
    const StoredKey* const before = event.changes_key() ? record.changed_by(i) : nullptr;
    if (newcomer != 0 && event.grant == newcomer &&
        (before == nullptr || before->grant == grant.index)) {
      continue;
    }
    if (event.changes_key() && event.resource == grant.resource &&
        contains(record.masters(*grant.setup, i), event.node)) {
      return fmt::format("Last changed at {} on {}", seconds(event.at),
                         describe(record.history, event));
    }
  }
  return "Not changed before";
}

}  // namespace

void identify(const Record& record, check::Finding& bug) {
  bug.needs_no_fault = std::ranges::none_of(record.history.events, [&](const Event& event) {
    return (event.is(Kind::fault_fired) || event.changes_clock()) && event.at <= bug.harmed_at();
  });

  if (bug.cause == Cause::none) {
    const HarmedCall call(record, bug);
    bug.origin = std::string(name(call.kind)) + call.origin();
    return;
  }
  // Name no command for a shared token, because every command that compares the token would show
  // the same mistake.
  const history::Message* const command =
      bug.is(Cause::shared_token) ? nullptr : command_behind(record, bug.event);
  bug.origin = std::string(name(bug.call)) + (command == nullptr ? "" : " " + name_of(*command));
}

void add_facts(const Record& record, const check::Finding& bug, FaultyCommand& command) {
  const HarmedCall call(record, bug);
  if (call.grant == nullptr) return;
  const std::string caller = record.actor(call.grant->actor);

  // If no command is blamed yet, use the last one, or the place where the call was blocked, so that
  // the report can show a source line.
  if (command.text.empty()) {
    const Event* const failure = call.sent_nothing() ? call.earlier_failure() : nullptr;
    command = describe_suspect(
        record, failure == nullptr ? Suspect{call.grant, call.time.end - 1}
                                   : Suspect{record.grant(failure->grant), failure->at - 1});
    if (call.sent_nothing() && !call.time.empty()) command.blocked_at = call.time.end;
    command.process = record.history.setup.process_of(call.grant->actor);
  }

  const EventIndex end = index_after(record, bug.harmed_at());
  command.facts.push_back(
      {"key", last_change_text(record, *call.grant, end,
                               bug.harmed == Property::mutual_exclusion ? call.grant->id : 0)});

  // List each client's first failure of each kind. More than a few would hide the rest.
  constexpr std::size_t kMostFailures = 6;
  std::set<std::string> failures;
  for (const Event& event : std::span(record.history.events).first(end)) {
    if (!is_failed_call(event)) continue;
    std::string text = describe(record.history, event);
    text.resize(std::min(text.size(), text.find('\n')));
    if (!failures.insert(text).second || failures.size() > kMostFailures) continue;
    command.facts.push_back({"failed", fmt::format("At {} {}", seconds(event.at), text)});
  }
  if (failures.size() > kMostFailures) {
    command.facts.push_back({"failed", counted(failures.size() - kMostFailures, "later call")});
  }

  if (call.sent_nothing()) {
    command.facts.push_back(
        {"note",
         fmt::format("{}'s {} at {} sent no command for the lock{}.", caller, name(call.kind),
                     seconds(call.time.begin),
                     call.time.empty() ? ", so state in its process decided the result" : "")});
  }

  // Callers in one process may share more state than the library expects.
  std::set<std::string> callers;
  for (const Grant& other : record.all_grants()) {
    if (other.called.event < end && record.same_process(other.actor, call.grant->actor)) {
      callers.insert(record.actor(other.actor));
    }
  }
  if (callers.size() > 1) {
    command.facts.push_back({"note", listed(std::vector(callers.begin(), callers.end())) +
                                         " are callers in the same process."});
  }
}

}  // namespace holdfast::report
