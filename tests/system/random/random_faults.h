// Generates random faults by swarm testing: each scenario enables a random subset of the fault
// kinds, in widely varying numbers. This reaches combinations that a uniform mix would mask.
#pragma once

#include "tests/system/random/fault_list.h"

namespace holdfast::random {

FaultList random_faults(Draw& draw, const Topology& topology);

// A function that adds one fault of a particular kind.
using FaultGenerator = void (*)(FaultList&);
void add_several(FaultList& faults, FaultGenerator one);
// Adds 1 to 12 faults with probability 1 / `in`.
void maybe_add(FaultList& faults, FaultGenerator one, std::uint64_t in = 3);

// Adds faults of replicas and Sentinels.
void add_replication_faults(FaultList& faults);
// Adds clock faults. Call it last, because the effect of drift depends on whether a failover
// occurs.
void add_clock_faults(FaultList& faults);

}  // namespace holdfast::random
