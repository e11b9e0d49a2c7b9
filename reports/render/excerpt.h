// Selects the events that a report lists. Only the history file has all events of a long run.
#pragma once

#include <cstdint>
#include <set>

#include "reports/report.h"

namespace holdfast::report {

using Excerpt = std::set<std::uint32_t>;  // Indices into History::events.

// Returns all events of a short run, or else about 2,000 around the steps of the explanation.
Excerpt excerpt(const ViolationRun& run);

}  // namespace holdfast::report
