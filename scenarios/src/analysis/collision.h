// Describes the requests behind a violation of an application, step by step.
#pragma once

#include "reports/report.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/traffic/traffic.h"

namespace holdfast::analysis {

// Returns the line from which a program has made a call in the run with this seed, if it is
// certain.
using CallLocator = report::SourceLocation(const model::Scenario& scenario, std::uint64_t seed,
                                           const traffic::Call& call);

// Sets run.location, from a replay. Each step of a bug gets its source line, and of a weakness only
// the faulty one. The run must have its explanation and labels.
void show_collision(const model::Scenario& scenario, report::ViolationRun& run,
                    CallLocator& locate_call);

}  // namespace holdfast::analysis
