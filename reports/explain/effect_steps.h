// Adds the effects of faults to the chain of steps that explains a violation. An effect is an event
// that records what a fault did, such as a pause, a crash or a clock jump.
#pragma once

#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/chain.h"
#include "reports/explain/text.h"

namespace holdfast::report {

// Selects effects by their target and time. An effect on a link needs both of its ends listed.
struct EffectFilter {
  std::vector<history::ActorId> actors = {};
  std::vector<history::NodeId> nodes = {};
  EventIndex from = 0, to = 0;  // The effect starts in [from, to).
  EventIndex active_at = 0;     // The effect has not ended before this event.
};

// Adds a step for each selected effect. `weight` is the steps' importance; see chain.h.
void add_effects(Chain& chain, const Record& record, const EffectFilter& filter, int weight);

// Marks all effects on lock servers before `end` as irrelevant to the violation.
void dismiss_effects_on_servers(Chain& chain, const Record& record, EventIndex end);

}  // namespace holdfast::report
