// Ties a fault to the command or call at which it matters. A time or a count of all commands names
// another place once the lock is edited, or runs on real Redis.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::search {

// Returns true if the trigger counts all commands of a driver.
bool counts_all_commands(const model::Trigger& when);

// Simulates the scenario, and returns triggers that fire at about the same place as the fault with
// this index, the most lasting first. Returns none if its own trigger is as good. Throws like
// SimRun::run().
std::vector<model::Trigger> anchors_for(const model::Scenario& scenario, std::uint64_t seed,
                                        std::size_t index);

}  // namespace holdfast::search
