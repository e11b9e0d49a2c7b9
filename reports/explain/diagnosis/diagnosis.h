// The one answer to "why did this violation occur?". The explanation, the label, the shrinker and
// the tested fixes all read it. diagnose.h computes it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "reports/check/timeline.h"
#include "reports/explain/diagnosis/causes.h"

namespace holdfast::report {

struct Diagnosis {
  Cause cause = Cause::late_access;
  // The event that did the harm, such as a command or the expiry of a key. kNoEvent if no single
  // event did.
  check::EventIndex event = check::kNoEvent;
  check::GrantIndex grant = 0;  // The acquire whose key was lost, left behind or wrong, or 0.
  LockCall call = info(cause).usual_call;

  // The pauses and clock changes that are responsible, in order. Other faults are not listed,
  // because `event` shows their effect.
  std::vector<check::EventIndex> faults = {};
  // Those faults are large enough, but the history cannot show that the lock is sensitive to them.
  // Only a replay without them can.
  bool is_guess = false;
  // The holder also worked past its lease, so the violation might occur without this cause.
  bool is_overdetermined = false;

  history::Nanos early = 0;  // How long before the end of its TTL a key expired, if that counts.
  std::string detail = {};   // A sentence with a measurement, such as a rate. May be empty.
  std::string_view remedy = {};  // If set, the evidence calls for this instead of the usual one.

  // A lower label is worse: a bug, then a weakness, then a design limit.
  Label label() const { return label_of(cause); }

  // Takes over the conclusions from a replay of the same violation, whose events are other ones.
  void adopt(const Diagnosis& replayed) {
    is_guess = false;
    if (replayed.cause == cause) return;
    cause = replayed.cause;
    call = replayed.call;
    faults.clear();
    detail = replayed.detail;
    remedy = replayed.remedy;
  }

  // Returns true if `other`, from a variant of the run, shows that the problem is still there: it
  // has the same cause or a worse label, or the TTL ran out in both.
  bool persists_as(const Diagnosis& other) const {
    const bool ran_out = is_end_of_ttl(cause) && is_end_of_ttl(other.cause);
    return other.cause == cause || other.label() < label() || (ran_out && other.label() == label());
  }
};

}  // namespace holdfast::report
