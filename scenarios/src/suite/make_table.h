// Measures and judges the table of a lock file.
#pragma once

#include <optional>
#include <set>

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Measures the rows in `only`, or all if that is empty, checks the file's requirements, and tests
// fixes for those that it misses. Uses the filter and the threads of `options`. Returns nullopt
// once options.should_stop() is true. The subject must be no application. Throws like
// SimRun::run().
std::optional<Table> make_table(const plan::Subject& subject, Job job, const std::set<Row>& only,
                                const search::SearchOptions& options);

}  // namespace holdfast::suite
