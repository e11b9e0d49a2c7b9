// Random faults of every class of the format. Each class is on or off in a scenario, and how many
// of it there are differs wildly (swarm testing), so that rare combinations are tried and not
// drowned.
#pragma once

#include "tests/system/random/fault_list.h"

namespace holdfast::random {

FaultList random_faults(Draw& draw, const Cast& cast);

// A class of faults: adds one.
using FaultClass = void (*)(FaultList&);
void several(FaultList& faults, FaultClass one);
// In one of so many scenarios.
void some(FaultList& faults, FaultClass one, std::uint64_t in = 3);

// Of replicas and of the sentinels that look after them.
void strike_replication(FaultList& faults);
// Of all clocks; after the above, for what drift does depends on who takes over.
void strike_clocks(FaultList& faults);

}  // namespace holdfast::random
