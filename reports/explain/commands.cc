#include "reports/explain/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "reports/diagnose/origin.h"

namespace holdfast::report {
namespace {

using history::Message;
using history::SentBy;

// Returns the last command by the time `until` that one of `senders` is known to have sent for the
// acquire, or null. Skips those that an EXEC ran.
const Message* last_command(const Record& record, const Grant& grant, Nanos until,
                            const std::vector<SentBy>& senders) {
  const auto all = commands_during(record, grant.actor, {grant.called.at, until});
  for (const Message* const one : all | std::views::reverse) {
    const history::Sender& sender = one->sender;
    const bool is_for_grant =
        sender.grant == 0 ? sender.caller == grant.actor : sender.grant == grant.id;
    if (is_for_grant && contains(senders, sender.work) && one->reply != "QUEUED") return one;
  }
  return nullptr;
}

// Returns true if the command has used the key of a lock, or may have been meant to.
bool names_lock(const Record& record, const Message& command) {
  return std::ranges::any_of(record.history.setup.locks, [&](const history::LockSetup& lock) {
    return command.text.find(record.resource(lock.resource)) != std::string::npos;
  });
}

// Returns the command that was wrong, or whose reply the lock has misread. May return null.
const Message* blamed_command(const Record& record, const check::Finding& finding) {
  using enum Cause;
  // The command that compares a shared token is innocent. The one that has stored it is not.
  const Message* const wrong = command_behind(record, finding.event);
  if (wrong != nullptr && (!finding.is(shared_token) || wrong->sender.work == SentBy::acquire ||
                           compares_nothing(wrong))) {
    return wrong;
  }
  if (finding.is(none) && finding.needs_no_fault) {
    const HarmedCall call(record, finding);
    const bool was_rejected =
        !call.sent.empty() && call.sent.back()->failed && call.sent.back()->sender.is_call();
    return was_rejected ? call.sent.back() : nullptr;
  }
  if (finding.is(zombie_renewal)) {
    return command_behind(record,
                          last_event_of(record, finding, Kind::key_ttl_changed, Kind::key_set));
  }

  const Grant& holder = record.grants[finding.grant];
  const bool has_event = finding.event != kNoEvent;
  if (finding.is(key_left_behind) && finding.call == LockCall::release) {
    const Message* const last =
        last_command(record, holder, finding.harmed_at(), {SentBy::release});
    return last != nullptr && spares_own_key(record, *last) ? last : nullptr;
  }
  if (finding.is(short_ttl)) {
    const StoredKey* const expired = has_event ? record.changed_by(finding.event) : nullptr;
    const check::KeySpanIndex span = expired != nullptr ? expired->last_span : holder.last_key;
    return command_behind(record, record.key_spans[span].opened);
  }

  std::vector<SentBy> senders;
  if (finding.is(granted_without_quorum, granted_without_reply, wait_ignored, reused_old_key,
                 shared_token, unchecked_validity, wrong_deadline) &&
      finding.call == LockCall::acquire) {
    senders = {SentBy::acquire};
  } else if (finding.is(unchecked_validity, false_renewal, not_renewed,
                        Excuse::watchdog_gives_up)) {
    senders = {SentBy::extend, SentBy::background};
  } else if (finding.is(held_after_loss)) {
    senders = {SentBy::held};
  }
  const Message* const last = last_command(
      record, holder, has_event ? record.event(finding.event).at : finding.harmed_at(), senders);

  // A command that has worked is not why a lease was not renewed, wherever the renewals stopped.
  const bool has_worked = last != nullptr && last->answered >= 0 && !last->changes.empty();
  return finding.is(not_renewed) && last != nullptr && (has_worked || !names_lock(record, *last))
             ? nullptr
             : last;
}

}  // namespace

FaultyCommand faulty_command(const Record& record, const check::Finding& finding) {
  if (finding.is_limit()) return {};
  if (const Message* const command = blamed_command(record, finding)) {
    return {.id = fmt::format("{} {}", name(command->sender.work), name_of(*command)),
            .failed_script = command->failed ? command->script : "",
            .message = static_cast<std::size_t>(command - record.history.messages.data())};
  }

  // If a key is to blame for a stall, the line of the waiter is innocent.
  using enum check::Check;
  const Grant* const waiter = record.grant(finding.first_grant);
  const bool is_stall = finding.check == slow_handover ||
                        (finding.cause == Cause::none &&
                         (finding.check == progress || finding.check == bounded_calls));
  if (!is_stall || waiter == nullptr) return {};
  const Nanos returned = waiter->time_of(waiter->returned, record.end);
  return {.blocked_at = returned < finding.overlap.begin ? finding.overlap.end
                                                         : std::min(finding.overlap.end, returned),
          .process = record.history.setup.process_of(waiter->actor)};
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
  const std::string& text = found->text;
  if (!record.stores_locks(found->node)) {
    return fmt::format("process sends \"{}\" to {}", text, record.node(found->node));
  }
  const bool has_call = found->sender.caller == hit.actor && found->sender.is_call();
  const auto phrase = [](const Message& one) {
    return name_of(one) == "script"
               ? "a script"
               : one.text.substr(0, one.text.find(' ', one.text.find(' ') + 1));
  };
  const auto times = std::count_if(record.history.messages.data(), found + 1, [&](const auto& one) {
    return one.client == found->client && !one.is_reply && !one.reply.starts_with("NOSCRIPT") &&
           one.node == found->node && one.sender.work == found->sender.work &&
           one.sender.caller == found->sender.caller && phrase(one) == phrase(*found);
  });
  return fmt::format("{} sends {}{}", has_call ? name(found->sender.work) : "process",
                     phrase(*found), times > 1 ? fmt::format(" {} times", times) : "");
}

}  // namespace holdfast::report
