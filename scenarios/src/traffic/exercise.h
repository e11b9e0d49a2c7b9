// Finds out whether a run without faults has exercised an application. A check that passes says
// nothing if the programs did no work, or none that it could notice.
#pragma once

#include <string>

#include "scenarios/src/traffic/conclusions.h"

namespace holdfast::traffic {

// Returns sentences with the statuses of the responses, one response, and the data that changed.
std::string describe_exercise(const Traffic& traffic);

// Why a run has tested nothing.
struct Idleness {
  const model::ClientSpec* program = nullptr;  // The one to correct. Null if the run is a test.
  std::string reason = {};                     // Continues a sentence that begins with its name.
};
Idleness find_idleness(const model::Scenario& scenario, const TappedRun& run);

}  // namespace holdfast::traffic
