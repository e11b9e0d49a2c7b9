// The contract of an application: it must work under the faults that healthy machines also have.
#pragma once

#include <vector>

#include "reports/check/record/record.h"

namespace holdfast::report {

// Returns the Finding::harmed of an application's violation. That is Property::none if the
// violation is only a warning, or follows an unusual fault.
Property harm_to_application(const Record& record, const check::Finding& finding);

// The delay and the clock offset that healthy machines in one region have: the time that a busy
// database or another zone adds to a round trip, and the offset of a clock that NTP keeps.
inline constexpr history::Nanos kOrdinaryDelay = 50'000'000, kOrdinaryOffset = 100'000'000;

// Returns the fault_fired events up to `at`, and the initial clock errors, that are not ordinary.
std::vector<EventIndex> unusual_faults(const Record& record, history::Nanos at);

// Returns the event that has the pattern behind a violation, or null.
const history::Event* pattern_event(const history::History& history, const check::Finding& finding);

}  // namespace holdfast::report
