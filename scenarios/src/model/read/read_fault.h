// Reads the parts of a fault that follow its target. Errors are reported through the Fields.
#pragma once

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/json/fields.h"

namespace holdfast::model {

// Reads and validates "for", and the keys that are specific to the kind of the fault.
void read_fault_options(FaultSpec& fault, Fields& fields, const Scenario& scenario);

// Reads the keys "at", "on", "after", "probability", "within" and "every" of a fault.
Trigger read_trigger(Fields& fault, const Scenario& scenario);

}  // namespace holdfast::model
