// The faults of each row. scenarios/docs/ci.md describes them for users.
#pragma once

#include <vector>

#include "scenarios/src/suite/measure/experiment.h"
#include "scenarios/src/suite/measure/rows.h"

namespace holdfast::suite {

// Returns the ways in which the row's fault can happen, or none if it does not apply to the lock
// and its servers. They refer to `stage`, which must outlive them.
std::vector<FaultForm> forms_of(Row row, const Stage& stage);

// Returns true if the row's fault has done its work only once a replica has been promoted.
inline bool needs_promotion(Row row) { return row >= Row::failover; }

}  // namespace holdfast::suite
