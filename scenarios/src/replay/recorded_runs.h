// Simulates one seed again, and keeps everything that a report shows of it.
#pragma once

#include <cstdint>
#include <string>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::replay {

// Returns the versions of the simulated servers: "Redis 7.0".
std::string simulated_versions(const model::Scenario& scenario);

// Simulates one seed and returns its full record, without an explanation. `reproduce` is the
// command line that the report shows. Throws external::Failure if a driver does not repeat the run.
report::ViolationRun record_violation(const model::Scenario& scenario, std::uint64_t seed,
                                      std::string reproduce);

// Like record_violation(), but does not verify that the run repeats. That is much faster with a
// driver, whose steps may then come from the step cache. Keeps the messages around the time
// `focus`.
report::ViolationRun record_run(const model::Scenario& scenario, std::uint64_t seed,
                                history::Nanos focus);

}  // namespace holdfast::replay
