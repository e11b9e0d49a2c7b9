// Finds triggers that tie a fault to the command or call at which it matters. A trigger that uses a
// time, or counts all commands, fires at a different place once the lock's code is edited or runs
// on real Redis.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::search {

// Returns true if the trigger counts all commands of a driver.
bool counts_all_commands(const model::Trigger& when);

// Simulates the scenario, and returns triggers that fire at about the same place as the trigger of
// fault number `index`. Those most likely to survive an edit of the lock come first. Returns none
// if the fault's own trigger is just as good. Throws like SimRun::run().
std::vector<model::Trigger> anchors_for(const model::Scenario& scenario, std::uint64_t seed,
                                        std::size_t index);

}  // namespace holdfast::search
