// Finds the effects of faults in a history: pauses, crashes, partitions, delays, clock changes and
// promotions.
#pragma once

#include <vector>

#include "reports/explain/chain.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// Selects the effects on `actors` or `nodes` that start in [from, to) and do not end before
// `active_at`.
struct EffectFilter {
  std::vector<history::ActorId> actors;
  std::vector<history::NodeId> nodes;
  EventIndex from = 0;
  EventIndex to = 0;
  EventIndex active_at = 0;
};
void add_effects(Chain& chain, const Record& record, const EffectFilter& filter, int weight);

// Marks all effects on lock servers before `end` as irrelevant to the violation.
void dismiss_effects_on_servers(Chain& chain, const Record& record, EventIndex end);

// Returns the event that ends the effect started by `begin`, or kNoEvent.
EventIndex end_of_effect(const Record& record, EventIndex begin);

// Returns true if a matching effect began before `index` and had not ended by then.
bool is_active(const Record& record, const StateChange& effect, EventIndex index);

// Returns the number of the latest fault with the symptom and the target of `effect`, or 0.
std::uint32_t fault_behind(const Record& record, EventIndex effect);

// Returns the events that give a clock its initial offset or drift.
std::vector<EventIndex> initial_clocks(const Record& record);

}  // namespace holdfast::report
