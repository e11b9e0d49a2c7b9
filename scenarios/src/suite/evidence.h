// Turns the runs behind the cells of a row into explanations and scenario files.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

// Adds one piece of evidence for each distinct run behind the row's cells. If the row fails because
// of a form, that gets evidence too. The row must have figures. Throws like SimRun::run().
void add_evidence(const plan::Subject& subject, TableRow& row);

// Describes one run: "two holders, data protected, lock blocked for 216 ms".
std::string harm_text(const check::Measurement& measured);

}  // namespace holdfast::suite
