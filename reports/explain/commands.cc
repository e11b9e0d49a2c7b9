#include "reports/explain/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

namespace holdfast::report {
namespace {

using history::Call;
using history::Message;

// Returns which call of the grant was in progress at the time `at`, which must not precede its
// acquire call.
Call call_at(const Record& record, const Grant& grant, Nanos at) {
  const auto precedes = [at](const check::Moment& end) { return !end.happened() || at < end.at; };
  if (precedes(grant.returned)) return Call::acquire;
  if (grant.acquired && precedes(grant.release_called)) return Call::lease;
  if (grant.acquired && precedes(grant.release_returned)) return Call::release;
  const bool is_nested = grant.outer != 0 && grant.outer < grant.index;
  return is_nested ? call_at(record, record.grants[grant.outer], at) : Call::background;
}

// Returns the last command that was sent for the suspect's grant, or null. Skips those that an EXEC
// ran.
const Message* last_command(const Record& record, const Suspect& suspect) {
  const Grant& grant = *suspect.grant;
  for (const Message& command : record.history.messages | std::views::reverse) {
    if (command.sent < grant.called.at || command.sent > suspect.until) continue;
    if (command.client != record.history.setup.process_of(grant.actor)) continue;
    if (suspect.node != 0 && command.node != suspect.node) continue;
    if (command.reply == "QUEUED" || !is_lock_command(record, command)) continue;

    const Grant* const sender = SentCommand(record, command, grant.actor, grant.lock).grant;
    const bool is_nested = sender != nullptr && grant.outer != 0 && sender->outer == grant.outer;
    if (sender == &grant || is_nested) return &command;
  }
  return nullptr;
}

// Finds the suspect's command. The result is empty if it has none.
FaultyCommand command_of(const Record& record, const Suspect& suspect) {
  if (suspect.grant == nullptr) return {};
  const Message* const command = suspect.write == kNoEvent ? last_command(record, suspect)
                                                           : command_behind(record, suspect.write);
  if (command == nullptr) return {};

  const SentCommand sent(record, *command, suspect.grant->actor, suspect.grant->lock);
  return {.id = fmt::format("{} {}", sent.call_name(), name_of(*command)),
          .script = command->script,
          .message = static_cast<std::size_t>(command - record.history.messages.data()),
          .is_in_call = sent.is_in_call(),
          .process = command->client};
}

// Returns the command that the diagnosis implies.
Suspect suspect_of(const Record& record, const Chain& chain) {
  const auto is_command = [&](EventIndex index) {
    return index != kNoEvent && record.event(index).is_command() && record.event(index).actor != 0;
  };
  if (is_command(chain.diagnosis.event)) return suspect_write(record, chain.diagnosis.event);
  if (chain.culprit) return *chain.culprit;
  if (is_command(chain.decisive())) return suspect_write(record, chain.decisive());

  const Grant* const holder = record.grant_at(chain.diagnosis.grant);
  if (holder == nullptr || !holder->acquired) return {};

  // Of several keys on one node, only the one that expired matters.
  const Event step = chain.decisive() == kNoEvent ? Event() : record.event(chain.decisive());
  const StoredKey* const key =
      step.is(Kind::key_expired) ? record.changed_by(chain.decisive()) : nullptr;
  if (key != nullptr && holder->setup->keys.size() > 1) {
    return suspect_write(record, record.key_spans[key->last_span].opened);
  }

  // If the acquire sent a WAIT, that was its last command.
  using enum Cause;
  if (chain.blames(granted_without_quorum, granted_without_reply, shared_token, wait_ignored,
                   reused_old_key) ||
      (chain.blames(unchecked_validity) && chain.diagnosis.call == LockCall::acquire)) {
    return {holder, holder->returned.at - 1};
  }
  const NodeId node = holder->setup->nodes.size() > 1 ? step.node : NodeId{0};
  const bool is_last = chain.blames(unchecked_validity, short_ttl, wrong_deadline, false_renewal,
                                    not_renewed, Excuse::wall_clock, Excuse::watchdog_gives_up);
  return is_last ? Suspect{holder, std::max(step.at, holder->returned.at - 1), node} : Suspect();
}

}  // namespace

SentCommand::SentCommand(const Record& record, const Message& command, history::ActorId client,
                         check::LockIndex lock)
    : message(&command), actor(client) {
  const auto& all = record.history.events;
  auto i = static_cast<EventIndex>(std::ranges::lower_bound(all, command.ran, {}, &Event::at) -
                                   all.begin());
  for (; i < all.size() && all[i].at == command.ran; ++i) {
    if (!has_caused(command, all[i])) continue;
    events.push_back(i);
    changed_key |= command.writes && (all[i].changes_key() || all[i].changed_key());
  }

  if (!events.empty()) {
    actor = all[events.front()].actor;
    lock = record.lock_of(all[events.front()].resource);
  }
  grant = record.grant_at(record.latest_before(actor, lock, index_after(record, command.sent)));
  if (grant != nullptr) call = call_at(record, *grant, command.sent);

  // Not every command during a lease is a renewal: a holder may also clean up after an earlier
  // attempt, or read its key.
  const auto is_no_renewal = [&](EventIndex one) {
    return all[one].is(Kind::key_deleted) || all[one].call() == Call::nested;
  };
  if (call != Call::lease) return;
  const auto renewal = record.renewal_at(*grant, command.sent);
  in_extend = renewal && renewal->returned.at > command.sent;
  const bool looks_like_renewal =
      std::ranges::none_of(events, is_no_renewal) && (changed_key || grant->watchdog);
  if (!in_extend && !looks_like_renewal) call = Call::nested;
}

std::string SentCommand::name() const { return name_of(*message); }

std::string_view SentCommand::call_name() const {
  constexpr std::array kNames{"background", "acquire", "renewal", "background", "release"};
  return kNames[static_cast<std::size_t>(call)];
}

std::vector<SentCommand> lock_commands(const Record& record) {
  std::vector<SentCommand> all;
  for (const Message& command : record.history.messages) {
    if (is_lock_command(record, command)) all.emplace_back(record, command, command.client, 0);
  }
  return all;
}

Suspect suspect_write(const Record& record, EventIndex write) {
  return {.grant = record.grant(record.event(write).grant), .write = write};
}

FaultyCommand faulty_command(const Record& record, const check::Finding& finding,
                             const Chain& chain) {
  if (finding.is_limit()) return {};
  const bool has_cause = !finding.is(Cause::none);
  FaultyCommand found = has_cause ? command_of(record, suspect_of(record, chain)) : FaultyCommand();

  // If the mistake is a renewal that was never sent, the last call is not to blame.
  if (chain.blames(Cause::not_renewed, Excuse::watchdog_gives_up) && found.is_in_call) return {};
  if (found.message || !chain.waiter) return found;

  if (has_cause) found = command_of(record, *chain.waiter);
  found.blocked_at = chain.waiter->until;
  found.process = record.history.setup.process_of(chain.waiter->grant->actor);
  return found;
}

std::string triggering_command(const Record& record, const Event& hit, bool after_reply) {
  const Message* found = nullptr;
  for (const Message& command : record.history.messages) {
    if (command.client != hit.actor || !is_lock_command(record, command)) continue;
    const bool is_newer = found == nullptr || command.answered > found->answered;
    const bool was_answered = command.answered >= 0 && command.answered <= hit.at;
    if (after_reply ? was_answered && is_newer : found == nullptr && command.sent == hit.at) {
      found = &command;
    }
  }
  if (found == nullptr) return "";

  // Name the command and its key, but no token.
  const SentCommand sent(record, *found, hit.actor, 0);
  const std::string& text = found->text;
  if (!record.stores_locks(found->node)) {
    return fmt::format("process sends \"{}\" to {}", text, record.node(found->node));
  }
  const bool has_call = sent.call_name() != "background" && sent.actor == hit.actor;
  return fmt::format("{} sends {}", has_call ? sent.call_name() : "process",
                     name_of(*found) == "script"
                         ? "a script"
                         : text.substr(0, text.find(' ', text.find(' ') + 1)));
}

}  // namespace holdfast::report
