// Prints results to stdout. Output to a terminal is coloured unless NO_COLOR is set.
#pragma once

#include "reports/report.h"

namespace holdfast::cli {

// Prints and flushes the one-line result of a scenario, padding its name to `name_width`.
void print_line(const report::ScenarioResult& result, std::size_t name_width);

// Prints what follows those lines: details, explanations if `explain` is set, and the summary.
void print_report(const report::Report& report, bool explain);
void print_violations(const report::ScenarioResult& result);  // Only the explanations.

}  // namespace holdfast::cli
