// Measures and judges the table of a lock file.
#pragma once

#include <optional>
#include <set>

#include "scenarios/src/suite/baseline.h"

namespace holdfast::suite {

// Measures the rows in `only`, or all if that is empty, compares them with the file's requirements
// and its baseline, and tests fixes for the requirements that it misses. Uses the filter and the
// threads of `options`. Returns nullopt once options.should_stop() is true. The subject must be no
// application. Throws like SimRun::run().
std::optional<Table> make_table(const plan::Subject& subject, Job job, const std::set<Row>& only,
                                const std::optional<Baseline>& baseline,
                                const search::SearchOptions& options);

}  // namespace holdfast::suite
