// Finds the effects of faults in a history. A fault is what the scenario injected. Its effect is
// the event that records the result: a pause, crash, partition, delay, clock change or promotion.
#pragma once

#include <vector>

#include "reports/check/record/record.h"

namespace holdfast::report {

// Returns true if the event starts an effect. A return to normal is not one.
bool is_effect(const Event& e);

// Returns the event that ends the effect started by `begin`, or kNoEvent.
EventIndex end_of_effect(const Record& record, EventIndex begin);

// Returns true if a matching effect began before `index` and had not ended by then.
bool is_active(const Record& record, const StateChange& effect, EventIndex index);

// Returns the number of the latest fault with the symptom and the target of `effect`, or 0.
std::uint32_t fault_behind(const Record& record, EventIndex effect);
// Like fault_behind(), but returns 0 unless `effect` is a link that a network split has cut.
std::uint32_t split_behind(const Record& record, EventIndex effect);

// Returns the events that give a clock its initial offset or drift.
std::vector<EventIndex> initial_clocks(const Record& record);

}  // namespace holdfast::report
