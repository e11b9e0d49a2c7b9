// Renders reports for a terminal. The `colour` arguments enable ANSI colours. Text is wrapped at
// `columns`, except for commands, paths and the output of drivers.
#pragma once

#include <cstddef>
#include <string>

#include "reports/report.h"

namespace holdfast::report {

inline constexpr std::size_t kTerminalColumns = 120;
inline constexpr std::size_t kFewestColumns = 60;  // Below this, labels leave no room for text.
inline constexpr std::size_t kViolationLines = 25;

// Renders a scenario's result as one line, with the name padded to `name_width` characters. A
// verdict that does not fit goes below the name.
std::string render_line(const ScenarioResult& scenario, std::size_t name_width, bool colour,
                        std::size_t columns = kTerminalColumns);

// Renders the description, expectation, full verdict, cause and report paths of each failed
// scenario. If the report covers only one scenario, includes it even if it passed.
std::string render_details(const Report& report, bool colour,
                           std::size_t columns = kTerminalColumns);

// Renders the number of expectations met and the path of the index page.
std::string render_summary(const Report& report, std::size_t columns = kTerminalColumns);

// Explains a violation in at most kViolationLines lines, plus its commands and source line, the
// violated checks, the drivers' output and the remedies.
std::string render_violation(const ScenarioResult& scenario, const ViolationRun& run, bool colour,
                             std::size_t columns = kTerminalColumns);

// Renders what the drivers of a run printed, or "".
std::string render_output(const ViolationRun& run);

}  // namespace holdfast::report
