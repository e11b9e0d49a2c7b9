// Reads one fault, for both scenario files and `holdfast fault`.
#pragma once

#include <cstdint>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/json/fields.h"

namespace holdfast::model {

// Where a fault comes from. A `holdfast fault` command is not checked against the servers' initial
// roles, because a failover may have changed them.
enum class FaultSource : std::uint8_t { file, command };

// Read and validate the two parts of a fault, in this order. Both report errors through `fields`.
FaultSpec read_fault_target(const FaultKind& kind, Fields& fields, const Scenario& scenario,
                            FaultSource source);
void read_fault_options(FaultSpec& fault, Fields& fields, const Scenario& scenario,
                        FaultSource source);

// Reads the keys "at", "on", "after", "probability", "within" and "every" of a fault.
Trigger read_trigger(Fields& fault, const Scenario& scenario);

}  // namespace holdfast::model
