#include "reports/explain/effect_steps.h"

#include <algorithm>

#include "reports/check/record/effects.h"

namespace holdfast::report {

void add_effects(Chain& chain, const Record& record, const EffectFilter& filter, int weight) {
  for (EventIndex i = filter.from; i < filter.to && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!is_effect(e) || (e.actor == 0 && e.node == 0)) continue;
    // An effect on a link matches only if both of its ends do.
    if (e.actor != 0 && !contains(filter.actors, e.actor)) continue;
    if (e.node != 0 && !contains(filter.nodes, e.node)) continue;
    if (end_of_effect(record, i) < filter.active_at) continue;
    chain.add_effect(i, weight);
  }
}

void dismiss_effects_on_servers(Chain& chain, const Record& record, EventIndex end) {
  for (EventIndex i = 0; i < end && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!is_effect(e) || e.node == 0 || e.actor != 0) continue;
    const auto is_guarded = [&](const auto& node) { return node.guarded && node.node == e.node; };
    if (std::ranges::none_of(record.history.setup.nodes, is_guarded)) chain.dismiss(i);
  }
}

}  // namespace holdfast::report
