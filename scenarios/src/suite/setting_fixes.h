// Finds settings with which a lock meets a requirement that it has missed.
#pragma once

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Sets TableRow::fixes where it can. Measures the
// table again with each remedy that may help. A remedy fixes a row if that row then meets its
// requirements, and so does every row that met them before. A row gets up to two fixes: fencing,
// and the other one that fixes most rows. Throws like SimRun::run().
void add_fixes(const plan::Subject& subject, const search::SearchOptions& options, Table& table);

}  // namespace holdfast::suite
