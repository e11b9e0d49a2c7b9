#include "reports/explain/facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "reports/check/diagnosis/origin.h"
#include "reports/explain/commands.h"

namespace holdfast::report {
namespace {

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
