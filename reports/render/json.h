// Renders a report as JSON with a stable key order. Event times are integer nanoseconds since the
// start of the run.
#pragma once

#include <string>

#include "reports/report.h"

namespace holdfast::report {

std::string render_json(const Report& report);

}  // namespace holdfast::report
