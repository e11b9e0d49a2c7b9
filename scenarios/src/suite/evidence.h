// Turns the runs behind the cells of a row into explanations and scenario files.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Returns one piece of evidence for each distinct run. The row must have figures. Throws like
// SimRun::run().
std::vector<CellEvidence> evidence_for(const plan::Subject& subject, const TableRow& row);

// Describes one run: "two holders, data protected, lock blocked for 216 ms".
std::string harm_text(const check::Measurement& measured);

}  // namespace holdfast::suite
