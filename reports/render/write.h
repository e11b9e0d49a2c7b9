// Writes a report's files to a folder.
#pragma once

#include <optional>
#include <string>

#include "reports/report.h"

namespace holdfast::report {

// Writes index.html, report.json, junit.xml and report.md to `dir`, plus a page and a history for
// each violation and trace. Sets Report::index_path and each ViolationRun::html_path. Creates `dir`
// if needed and deletes the pages and histories of the previous report in it.
//
// Each file is written atomically. After an error, the function continues with the other files and
// returns the first error message. The path of a page that could not be written stays empty.
std::optional<std::string> write_reports(Report& report, const std::string& dir);

// Deletes the files that write_reports() has written to `dir`, as far as that is possible.
void remove_reports(const std::string& dir);

}  // namespace holdfast::report
