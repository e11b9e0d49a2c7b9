// Diagnoses the violations of an application. A label follows from the harm and the faults
// that it needs. The pattern in the traffic gives the name.
#pragma once

#include <vector>

#include "reports/check/checker.h"
#include "reports/check/finding.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// The delay and the clock offset that healthy machines in one region have: the time that a busy
// database or another zone adds to a round trip, and the offset of a clock that NTP keeps.
inline constexpr history::Nanos kOrdinaryDelay = 50'000'000, kOrdinaryOffset = 100'000'000;

// Returns the fault_fired events up to `at`, and the initial clock errors, that are not ordinary.
std::vector<EventIndex> unusual_faults(const Record& record, history::Nanos at);

// Returns the event that has the pattern behind a violation, or null.
const history::Event* pattern_event(const history::History& history, const check::Finding& finding);

// Returns the finding with its cause. Also sets Finding::harmed, if the application had the
// conditions under which it must work.
check::Finding diagnose_application(const Record& record, check::Finding finding);

}  // namespace holdfast::report
