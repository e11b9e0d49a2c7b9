#include "reports/diagnose/applications.h"

#include <array>

#include "reports/check/record/application_harm.h"
#include "reports/diagnose/lost_locks.h"

namespace holdfast::report {
namespace {

// Returns the cause for the event's pattern, or else `otherwise`.
Diagnosis name_pattern(const Record& record, const Event* event, Cause otherwise) {
  using enum Cause;
  constexpr std::array kCauses{
      deleted_by_non_owner, call_outlasts_ttl, expired_under_holder, ignored_refusal,
      commit_after_unlock,  read_before_lock,  different_keys,       early_unlock,
      key_without_ttl,      no_lock,           logic_error};
  static_assert(kCauses.size() == static_cast<std::size_t>(history::Pattern::none));
  if (event == nullptr) return {otherwise};

  const auto index = static_cast<std::size_t>(event->pattern());
  return {.cause = index < kCauses.size() ? kCauses[index] : otherwise,
          .detail = record.history.notes[event->note]};
}

}  // namespace

Diagnosis diagnose_application(const Record& record, const check::Finding& finding) {
  using check::Check;
  if (finding.check == Check::printed_overlap) return {Cause::printed_overlap};
  if (finding.check == Check::non_owner_write) {
    Diagnosis found = diagnose_foreign_write(record, finding.events.back());
    if (found.cause != Cause::none) found.call = info(found.cause).usual_call;
    found.excuse = Excuse::none;
    return found;
  }

  const Event* const seen = pattern_event(record.history, finding);
  if (finding.check == Check::keeps_working) {
    return name_pattern(record, seen, seen ? Cause::work_stops : Cause::program_dies);
  }
  const bool needs_fault = finding.check != Check::lock_misuse && finding.harmed == Property::none;
  return needs_fault ? Diagnosis{Cause::breaks_after} : name_pattern(record, seen, Cause::none);
}

}  // namespace holdfast::report
