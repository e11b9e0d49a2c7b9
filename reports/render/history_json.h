// Writes a history as JSON Lines: a header object followed by one event per line.
//
//   {"holdfast-history":1,"setup":{...},"actors":["A","B"],"nodes":["n1"],"resources":[...],
//    "tokens":[...],"faults":[...],"notes":[...],"fingerprint":"00f3...","kernel_events":812}
//   {"at":1000000,"kind":"acquire_called","actor":"A","resource":"jobs/42","grant":1,"a":60000000}
//
// The header lists names in the order of their ids, starting at 1. Events refer to them by name.
// Omitted fields are 0, but `seq` defaults to the event's index and `quorum` to a majority. Times
// are in nanoseconds. The writer replaces invalid UTF-8 with U+FFFD.
#pragma once

#include <iosfwd>

#include "reports/history/history.h"

namespace holdfast::report {

// Writes a history. The caller must check the stream for errors.
void write_history(std::ostream& out, const history::History& history);

}  // namespace holdfast::report
