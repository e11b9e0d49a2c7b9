// Loads the report of a finished run from its output folder.
#pragma once

#include <set>
#include <string>
#include <variant>

#include "reports/report.h"

namespace holdfast::report {

struct ReportError {
  std::string place;  // The file name, with a line number if known.
  std::string message;
  std::string text() const { return place + ": " + message; }
};

// Reads a folder written by write_reports(). Counts and verdicts come from report.json. The history
// of each violation is checked and explained again. With the same program version, writing the
// result back produces identical files.
std::variant<Report, ReportError> read_report(const std::string& dir);

// Returns the names of the pages and histories that `dir`/report.json lists, if it is a report.
std::set<std::string> violation_files(const std::string& dir);

}  // namespace holdfast::report
