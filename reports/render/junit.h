// Renders a report as JUnit XML for CI systems.
#pragma once

#include <string>

#include "reports/report.h"

namespace holdfast::report {

// Writes one suite per world and one test case per scenario. An unmet expectation is a failure. An
// interruption or environment failure is an error. No test case is marked as skipped.
std::string render_junit(const Report& report);

}  // namespace holdfast::report
