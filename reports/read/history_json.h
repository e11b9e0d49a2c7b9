// Reads and writes histories as JSON Lines: a header object followed by one event per line.
//
//   {"holdfast-history":1,"setup":{...},"actors":["A","B"],"nodes":["n1"],"resources":[...],
//    "tokens":[...],"faults":[...],"notes":[...],"fingerprint":"00f3...","kernel_events":812}
//   {"at":1000000,"kind":"acquire_called","actor":"A","resource":"jobs/42","grant":1,"a":60000000}
//
// The header lists names in the order of their ids, starting at 1. Events refer to them by name.
// Omitted fields are 0, except that `seq` defaults to the event's index. Times are in nanoseconds.
// The writer replaces invalid UTF-8 with U+FFFD.
#pragma once

#include <cstddef>
#include <iosfwd>
#include <string>
#include <variant>

#include "reports/history/history.h"

namespace holdfast::report {

struct HistoryError {
  std::size_t line = 0;  // Starts at 1.
  std::string message;
};

// Writes a history. The caller must check the stream for errors.
void write_history(std::ostream& out, const history::History& history);

// Parses a history or returns the first error: invalid JSON, an unknown kind, field or name, a
// number out of range, or events out of order. The header needs only the version, `setup.locks` and
// the name tables.
std::variant<history::History, HistoryError> read_history(std::istream& in);

}  // namespace holdfast::report
