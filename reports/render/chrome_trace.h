// Renders a run in the Chrome trace event format, which Perfetto opens.
#pragma once

#include <string>

#include "reports/report.h"

namespace holdfast::report {

// Each lane of the timeline becomes a process, each shape a slice and each arrow a flow.
std::string render_chrome_trace(const ViolationRun& run);

}  // namespace holdfast::report
