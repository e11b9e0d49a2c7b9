#include "scenarios/runner/run_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "reports/explain/words.h"

namespace holdfast::runner {

std::vector<history::NodeId> dead_masters(const history::History& history) {
  std::vector<history::NodeId> dead;
  for (const history::Event& event : history.events) {
    if (event.kind == history::Kind::node_promoted) return {};
    if (event.kind == history::Kind::node_started) std::erase(dead, event.node);
    if (event.kind != history::Kind::node_crashed) continue;
    const auto& nodes = history.setup.nodes;
    const bool followed = std::any_of(nodes.begin(), nodes.end(), [&event](const auto& node) {
      return node.replica_of == event.node;
    });
    if (followed) dead.push_back(event.node);
  }
  return dead;
}

std::vector<history::NodeId> promoted_with_lock(const history::History& history) {
  const history::Setup& setup = history.setup;
  const auto follows = [](const auto& node) { return node.replica_of != 0; };
  if (std::none_of(setup.nodes.begin(), setup.nodes.end(), follows)) return {};
  std::set<std::pair<history::NodeId, history::ResourceId>> held;
  std::vector<history::NodeId> promoted;
  for (const history::Event& event : history.events) {
    switch (event.kind) {
      case history::Kind::key_set:
      case history::Kind::key_revived:
        held.emplace(event.node, event.resource);
        break;
      case history::Kind::key_deleted:
      case history::Kind::key_expired:
      case history::Kind::key_dropped:
        held.erase({event.node, event.resource});
        break;
      case history::Kind::node_promoted:
        if (std::any_of(setup.locks.begin(), setup.locks.end(), [&](const auto& lock) {
              return held.contains({event.node, lock.resource});
            })) {
          promoted.push_back(event.node);
        }
        break;
      default:
        break;
    }
  }
  return promoted;
}

std::set<history::ActorId> inside_at_the_end(const history::History& history) {
  std::set<history::ActorId> inside;
  bool cut_short = false;
  for (const history::Event& e : history.events) {
    if (e.kind == history::Kind::acquire_returned && e.a == 0) inside.insert(e.actor);
    if (e.kind == history::Kind::section_left || e.kind == history::Kind::process_crashed) {
      inside.erase(e.actor);
    }
    if (e.kind == history::Kind::run_ended) cut_short = e.a == 2;
  }
  return cut_short ? inside : std::set<history::ActorId>();
}

std::string who_failed(const history::History& history, const check::Judgement& judgement) {
  std::string text;
  for (const auto& [actor, lock] : judgement.unserved) {
    text +=
        fmt::format("; {} never got the lock {}", history.actors[actor], history.resources[lock]);
    const auto last = std::find_if(history.events.rbegin(), history.events.rend(),
                                   [who = actor, what = lock](const history::Event& e) {
                                     return e.kind == history::Kind::acquire_returned &&
                                            e.actor == who && e.resource == what;
                                   });
    if (last != history.events.rend()) {
      text += fmt::format(": {}", report::acquire_outcome_name(last->a));
    }
  }
  return text;
}

}  // namespace holdfast::runner
