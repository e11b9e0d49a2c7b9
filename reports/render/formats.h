// Renders reports for other programs. html.h and terminal.h have the formats for people.
#pragma once

#include <string>

#include "reports/report.h"

namespace holdfast::report {

// Renders JSON with a stable key order. Event times are nanoseconds since the start of the run.
std::string render_json(const Report& report);

// Renders JUnit XML with one suite per world and one test case per scenario. An unmet expectation
// is a failure. An interruption or environment failure is an error. No test case is skipped.
std::string render_junit(const Report& report);

// Renders Markdown, for pull requests and wikis.
std::string render_markdown(const Report& report);
// Renders one finding for an issue, with a Mermaid diagram of its steps.
std::string render_markdown(const ScenarioResult& scenario, const ViolationRun& run);

// Renders the Chrome trace event format, which Perfetto opens. Each lane of the timeline becomes a
// process, each shape a slice and each arrow a flow.
std::string render_chrome_trace(const ViolationRun& run);

}  // namespace holdfast::report
