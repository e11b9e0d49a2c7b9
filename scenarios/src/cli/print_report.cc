#include "scenarios/src/cli/print_report.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "reports/render/terminal.h"
#include "scenarios/src/cli/print.h"
#include "scenarios/src/model/duration.h"

namespace holdfast::cli {
namespace {

// Returns the terminal's width, which COLUMNS overrides. Redirected output has a fixed width.
std::size_t terminal_columns() {
  if (isatty(STDOUT_FILENO) == 0) return report::kTerminalColumns;
  if (const char* text = std::getenv("COLUMNS")) {  // NOLINT(concurrency-mt-unsafe): one thread
    if (const auto columns = model::parse_number<std::size_t>(text); columns > 0U) return *columns;
  }
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) return size.ws_col;
  return report::kTerminalColumns;
}

bool use_colour() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
  return isatty(STDOUT_FILENO) != 0 && std::getenv("NO_COLOR") == nullptr;
}

}  // namespace

void print_line(const report::ScenarioResult& result, std::size_t name_width) {
  print(render_line(result, name_width, use_colour()));
}

void print_violations(const report::ScenarioResult& result) {
  for (const auto& violation : result.violations) {
    print(render_violation(result, violation, use_colour(), terminal_columns()) + "\n");
  }
}

void print_report(const report::Report& report, bool explain) {
  print("\n" + render_details(report, use_colour()));
  for (const auto& result : report.scenarios) {
    if (explain) print_violations(result);
    for (const report::ViolationRun& trace : result.traces) {
      const bool was_printed = explain && std::ranges::count(result.violations, trace.seed,
                                                             &report::ViolationRun::seed) > 0;
      if (!was_printed && !trace.output.empty()) print(render_output(trace) + "\n");
    }
  }
  print(render_summary(report));
}

}  // namespace holdfast::cli
