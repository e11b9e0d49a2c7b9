// Reads and writes histories as JSON Lines: a header object followed by one event per line.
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

// The limit of 73 years keeps sums of times and durations from overflowing.
inline constexpr history::Nanos kLatestTime = std::int64_t{1} << 61;

struct LineReader;

// Writes a history. The caller must check the stream for errors.
void write_history(std::ostream& out, const history::History& history);

// Parses a history from the current line on. Throws FormatError for invalid JSON, an unknown kind,
// field or name, a number out of range, or events out of order.
history::History read_history(LineReader& lines);

}  // namespace holdfast::report
