// Tries a driver's calls once, without a fault or a rival, before a search relies on them.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::plan {

// Throws external::Failure with the driver's output if an acquire, release or extend throws,
// unless the error is known to come from the lock. The search then reports it as a bug.
void require_working_calls(const model::Scenario& scenario);

// Returns a sentence for each setting of the lock file that the lock's commands contradict, such as
// a different TTL. The search still uses the file's settings. Throws like SimRun::run().
std::vector<std::string> find_contradictions(const model::Scenario& scenario);

}  // namespace holdfast::plan
