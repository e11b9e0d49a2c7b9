// The contract decides whether a lock has a bug. It is a pure function of what the callers saw and
// of the faults, so no guess about the lock's keys or commands can change an exit code.
#pragma once

#include <vector>

#include "reports/check/contract/run.h"
#include "reports/check/vocabulary.h"

namespace holdfast::contract {

// Harm to a caller. CheckContext turns a Breach into a Finding by adding the events. The pointers
// point into the Run.
struct Breach {
  Check check = Check::mutual_exclusion;
  const Turn* turn = nullptr;    // The harmed caller. It is null for a crash before any call.
  Interval time;                 // When the harm occurred. It may be an instant.
  Excuse excuse = Excuse::none;  // Why the harm is no bug, if it is none.
  const Turn* rival = nullptr;   // The later holder, if the rule is about two.
  const Call* call = nullptr;    // The call of `turn` that failed or was late, if one was.
  Cause seen = Cause::none;      // The mistake, if the calls alone show it.
};

// Returns the breaches of all rules.
std::vector<Breach> judge(const Run& run);

// -- Shared by the rules about holders (contract.cc) and about waiting (waiters.cc)

// A successful turn.
struct Hold {
  const Turn* turn = nullptr;
  // The first rival whose grant proves that this holder has lost the lock, or null.
  const Turn* successor = nullptr;
};

// Appends the breaches of the rules about waiting, which are in waiters.cc. `holds` has the holds
// of all locks.
void judge_waiters(const Run& run, const std::vector<Hold>& holds, std::vector<Breach>& found);

// Returns true if the call failed, unless the failure may be a timeout caused by a busy host.
inline bool has_failed(const Run& run, const Turn& turn, const Call& call) {
  const bool may_have_timed_out =
      run.slack > 0 && call.end - call.begin >= run.locks[turn.lock].request_timeout;
  return call.end != kNever && !call.ok && !turn.was_cancelled && !may_have_timed_out;
}

}  // namespace holdfast::contract
