// Finds settings with which a lock meets a requirement that it has missed.
#pragma once

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Sets TableRow::fix where it can. Measures the table again with each of a few changes to the lock
// file. A change fixes a row if that row then meets its requirements, and so does every row that
// met them before. Prefers a change that fixes more rows. Throws like SimRun::run().
void add_fixes(const plan::Subject& subject, const search::SearchOptions& options, Table& table);

}  // namespace holdfast::suite
