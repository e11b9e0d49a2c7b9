#include "reports/explain/remedy.h"

#include "reports/diagnose/messages.h"

namespace holdfast::report {
namespace {

using history::Message;

// Returns true if the owner's process has not even tried to remove its last key.
bool sent_no_removal(const Record& record, const Grant& owner, Nanos until) {
  const KeySpan& key = record.key_spans[owner.last_key];
  const Message* const write = command_behind(record, key.opened);
  if (write == nullptr) return false;
  const Nanos from = owner.release_called.happened() ? owner.release_called.at : write->sent;
  return std::ranges::all_of(
      commands_during(record, owner.actor, {from, until}), [&](const Message* one) {
        return one->node != key.node ||
               (name_of(*one) == name_of(*write) && one->script == write->script);
      });
}

// Returns false if the cause can also occur in code that follows its remedy, as this run's may.
bool shows_lack(const Record& record, const check::Finding& finding) {
  const Grant& owner = record.grants[finding.grant];
  switch (finding.cause) {
    using enum Cause;
    case overwritten_by_non_owner:
    case deleted_by_non_owner:
    case extended_by_non_owner:
      return compares_nothing(command_behind(record, finding.event));
    case granted_without_quorum:  // Without a command, the mistake is in the lock's own state.
      return !commands_of_call(record, owner.actor, {owner.called.at, owner.returned.at}).empty();
    case key_left_behind:
      return sent_no_removal(record, owner, finding.overlap.end);
    case not_renewed: {
      const Nanos expiry = record.key_spans[owner.last_key].to;
      return commands_during(record, owner.actor, {expiry - owner.lease / 2, expiry}).empty();
    }
    default:
      return true;
  }
}

}  // namespace

std::string_view remedy_for(const Record& record, const check::Finding& finding) {
  if (!finding.remedy.empty() || finding.is(Cause::none)) return finding.remedy;
  const bool is_shown = record.history.setup.is_application() || shows_lack(record, finding);
  if (is_shown && finding.is(Cause::overwritten_by_non_owner) &&
      finding.call == LockCall::acquire) {
    return "Create the key only with SET NX, and fail if that is refused.";
  }

  // A token of its own does not stop a write that compares none.
  if (finding.is(Cause::shared_token) && compares_nothing(command_behind(record, finding.event)) &&
      record.event(finding.event).call() != history::Call::acquire) {
    return record.event(finding.event).is(Kind::key_deleted)
               ? "Give every acquire its own random token. Compare the caller's own token and "
                 "delete only its key, in one script."
               : "Give every acquire its own random token. Write an existing key only in a script "
                 "that compares the token.";
  }
  return is_shown ? finding.entry().remedy : "";
}

}  // namespace holdfast::report
