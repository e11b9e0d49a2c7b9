// The parts of a run's page.
#pragma once

#include "reports/render/markup.h"
#include "reports/render/outcome.h"
#include "reports/render/picture.h"

namespace holdfast::report {

// Renders the timeline. A shape links to its event if `rows` contains that event.
Html html_timeline(const Picture& picture, const Excerpt& rows);

// Renders the tables of checks, events, keys, metrics and settings. Each event in `rows` gets
// the anchor "e<index>".
Html html_tables(const Record& record, const ViolationRun& run, const Excerpt& rows);

}  // namespace holdfast::report
