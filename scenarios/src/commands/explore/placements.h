// Exhaustive search: places faults from a fixed menu at every command and failpoint of a run.
#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "scenarios/src/commands/explore/random_faults.h"

namespace holdfast::explore {

// Returns the faults to try at each place, without triggers. The target "CLIENT" stands for the
// client that sent the command or hit the failpoint.
std::vector<model::FaultSpec> fault_menu(const Subject& subject, const FaultFilter& filter);

// Visits every trial with exactly `count` faults, in a fixed order. The places of each fault are
// those of the run with the faults before it. Stops and returns false when `visit` returns false.
bool for_each_placement(const Subject& subject, const FaultFilter& filter, std::size_t count,
                        const std::function<bool(const Trial&)>& visit);

// Returns up to 200 trials that pause, crash or delay one client at one failpoint, earliest first.
std::vector<Trial> client_interruptions(const Subject& subject, const FaultFilter& filter);

}  // namespace holdfast::explore
