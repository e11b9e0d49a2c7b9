#include "reports/explain/effects.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

bool is_effect(const Event& e) {
  switch (e.kind) {
    case Kind::process_paused:
    case Kind::process_crashed:
    case Kind::node_paused:
    case Kind::node_crashed:
    case Kind::node_promoted:
    case Kind::link_down:
    case Kind::clock_stepped:
    case Kind::replication_held:
      return true;
    case Kind::clock_rate:
      return e.drift_ppm() != 0;
    case Kind::node_impaired:
      return e.impaired();
    default:
      return false;
  }
}

Kind ending_kind(Kind effect) {
  switch (effect) {
    case Kind::process_paused:
      return Kind::process_resumed;
    case Kind::process_crashed:
      return Kind::process_started;
    case Kind::node_paused:
      return Kind::node_resumed;
    case Kind::node_crashed:
      return Kind::node_started;
    case Kind::link_down:
      return Kind::link_up;
    case Kind::replication_held:
      return Kind::replication_resumed;
    case Kind::clock_rate:
    case Kind::node_impaired:
      return effect;  // The next event of the same kind replaces this one.
    default:
      return Kind::none;
  }
}

}  // namespace

EventIndex end_of_effect(const Record& record, EventIndex begin) {
  const Event& from = record.event(begin);
  const Kind end = ending_kind(from.kind);
  if (end == Kind::none) return kNoEvent;
  for (EventIndex i = begin + 1; i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const bool same_scope =
        e.kind != end || end != Kind::process_resumed || e.pause_scope() == from.pause_scope();
    if (e.kind == end && same_scope && e.actor == from.actor && e.node == from.node) return i;
  }
  return kNoEvent;
}

void add_effects(Chain& chain, const Record& record, const EffectFilter& filter, int weight) {
  const auto in = [](const auto& ids, auto id) { return id != 0 && contains(ids, id); };
  for (EventIndex i = filter.from; i < filter.to && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    if (!is_effect(e)) continue;
    // An effect on a link matches only if both of its ends do.
    const bool actor = in(filter.actors, e.actor);
    const bool node = in(filter.nodes, e.node);
    const bool pair = e.actor != 0 && e.node != 0;
    const bool matches = pair ? node && actor : actor || node;
    if (!matches) continue;
    if (filter.active_at != 0 && end_of_effect(record, i) < filter.active_at) continue;
    chain.add_effect(i, weight);
  }
}

void dismiss_effects_on_servers(Chain& chain, const Record& record, EventIndex end) {
  for (EventIndex i = 0; i < end && i < record.history.events.size(); ++i) {
    const Event& e = record.event(i);
    const auto& nodes = record.history.setup.nodes;
    const bool guarded = std::any_of(nodes.begin(), nodes.end(), [&e](const auto& node) {
      return node.guarded && node.node == e.node;
    });
    if (is_effect(e) && e.node != 0 && e.actor == 0 && !guarded) chain.dismiss(i);
  }
}

}  // namespace holdfast::report
