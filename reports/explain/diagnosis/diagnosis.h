// The one answer to "why did this violation occur?". The explanation, the shrinker and
// the tested fixes all read it. diagnose.h computes it.
#pragma once

#include <string>
#include <string_view>

#include "reports/check/timeline.h"
#include "reports/explain/diagnosis/causes.h"

namespace holdfast::report {

struct Diagnosis {
  // What the commands show. It may rest on a wrong guess about the lock's keys.
  Cause cause = Cause::none;
  // The event that did the harm, such as a command or the expiry of a key. kNoEvent if no single
  // event did.
  check::EventIndex event = check::kNoEvent;
  check::GrantIndex grant = 0;  // The acquire whose key was lost, left behind or wrong, or 0.
  LockCall call = info(cause).usual_call;
  std::string detail = {};       // A sentence with a measurement, such as a rate. May be empty.
  std::string_view remedy = {};  // If set, the evidence calls for this instead of the usual one.

  // What the contract says. A lower label is worse: a bug, then a weakness, then a design limit.
  Clause clause = Clause::none;
  Excuse excuse = Excuse::none;
  Label label = Label::weakness;
  // The holder also worked past its lease, so the violation might occur without its excuse.
  bool is_overdetermined = false;

  // Returns what the finding is named after.
  Topic topic() const {
    if (cause == Cause::none && excuse != Excuse::none) return excuse;
    if (cause == Cause::none && clause != Clause::none) return clause;
    return cause;
  }
  bool is(auto... topics) const { return ((topic() == Topic(topics)) || ...); }

  // Returns true if the holder's key lasted for its whole TTL, and that was not enough.
  bool is_end_of_ttl() const {
    return is(Excuse::pause, Excuse::long_work, Excuse::outage, Excuse::watchdog_gives_up,
              Clause::granted_after_expiry, Cause::unchecked_validity, Cause::not_renewed,
              Cause::wrong_deadline, Cause::false_renewal);
  }

  // Returns true if `other`, from a variant of the run, shows that the problem is still there: it
  // has the same name or a worse label, or the TTL ran out in both.
  bool persists_as(const Diagnosis& other) const {
    const bool ran_out = is_end_of_ttl() && other.is_end_of_ttl();
    return other.topic() == topic() || other.label < label || (ran_out && other.label == label);
  }
};

}  // namespace holdfast::report
