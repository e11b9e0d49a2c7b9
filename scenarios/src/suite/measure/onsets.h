// Finds the moments of a job at which a fault can begin.
#pragma once

#include <vector>

#include "scenarios/src/suite/measure/experiment.h"

namespace holdfast::suite {

// Simulates a job of this length, and returns its onsets. Those that usually give the smallest
// tolerance come first. Throws like SimRun::run().
std::vector<Onset> find_onsets(const Stage& stage, Duration job, const std::vector<Rival>& rivals);

// Returns the onset that follows this many earlier jobs, once their writes have been replicated.
Onset after_jobs(const Stage& stage, int count);

}  // namespace holdfast::suite
