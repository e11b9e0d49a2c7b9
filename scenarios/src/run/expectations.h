// Puts the gate's decision about a scenario into words, for the reports.
#pragma once

#include <cstdint>

#include "reports/report.h"
#include "scenarios/src/engine/tally.h"
#include "scenarios/src/model/model.h"

namespace holdfast::run {

// Returns the scenario's result, without examples of its violations. engine/gate.h decides `met`.
report::ScenarioResult conclude(const model::Scenario& scenario, history::World world,
                                std::uint64_t first_seed, const engine::Tally& tally);

// Returns for how long callers may be refused a lock that nobody uses, before it counts as
// unavailable. Without "max_blocked", that is as long as any client gets to recover from a fault.
Duration longest_blocked_time(const model::Scenario& scenario);

}  // namespace holdfast::run
