// Finds settings with which a lock meets a requirement that it has missed.
#pragma once

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Sets TableRow::fixes where it can. Measures the table again with each remedy that may help. A
// remedy fixes a cell if that cell then meets its requirement, and so does every cell that met one
// before. A cell gets up to two fixes: fencing, and the other one that fixes most cells. Throws
// like SimRun::run().
void add_fixes(const plan::Subject& subject, const search::SearchOptions& options, Table& table);

}  // namespace holdfast::suite
