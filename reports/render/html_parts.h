// Building blocks of the HTML pages.
#pragma once

#include <string>
#include <string_view>

#include "reports/explain/record.h"
#include "reports/render/excerpt.h"
#include "reports/report.h"

namespace holdfast::report {

// Wraps `body` in a complete document. Escapes `title`.
std::string html_page(std::string_view title, const std::string& body, bool with_script);

// Renders the events in `rows`, each with the anchor "e<index>". Causes are highlighted.
std::string html_events(const Record& record, const ViolationRun& run, const Excerpt& rows);
// Renders the lifetime of each lock key that was set in `rows`, grouped by token.
std::string html_lock_history(const Record& record, const Excerpt& rows);
// Renders the lock metrics over time and marks the bucket that contains the violation.
std::string html_metrics(const Record& record, history::Nanos violation);
// Renders the checker's result for each invariant.
std::string html_findings(const check::CheckResult& check_result);
// Renders the run's locks, servers, clock offsets, faults and clients.
std::string html_setup(const Record& record, const ViolationRun& run);
// Returns the time of the explained violation.
history::Nanos violation_at(const ViolationRun& run);

}  // namespace holdfast::report
