// Finds settings with which a lock meets the requirements that it has missed.
#pragma once

#include "scenarios/src/suite/retest.h"

namespace holdfast::suite {

// Sets TableRow::fixes in the table of `done` where it can. A remedy fixes a cell if that cell then
// meets its requirement, and so does every cell that met one before. Further remedies are added to
// it for as long as they fix further cells.
//
// A row gets up to three fixes: one that leaves the resources alone, one that protects the data,
// and one for which the built-in lock had to stand in. All are found before any is checked against
// the rest of the test. Throws like SimRun::run(), and then leaves the fixes so far in the table.
void add_fixes(const FixSetup& setup, TestResult& done);

}  // namespace holdfast::suite
