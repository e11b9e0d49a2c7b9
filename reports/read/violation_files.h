// Finds the files that belong to an earlier report.
#pragma once

#include <set>
#include <string>

namespace holdfast::report {

// Returns the names of the pages and histories listed in `dir`/report.json. The result is empty if
// that file is missing or is not a Holdfast report.
std::set<std::string> violation_files(const std::string& dir);

}  // namespace holdfast::report
