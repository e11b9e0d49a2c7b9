#include "scenarios/src/worlds/live/client/key_prefix.h"

#include <string>
#include <vector>

namespace holdfast::live {
namespace {

using model::Step;

void prefix_targets(std::vector<Step>& steps, std::string_view prefix) {
  for (Step& step : steps) {
    if (!step.target.empty()) step.target.insert(0, prefix);
    for (std::string& key : step.keys) key.insert(0, prefix);
    prefix_targets(step.steps, prefix);
  }
}

}  // namespace

model::Scenario with_key_prefix(model::Scenario scenario, std::string_view prefix) {
  for (auto& client : scenario.clients) prefix_targets(client.steps, prefix);
  for (auto& guarded : scenario.guarded) {
    guarded.name.insert(0, prefix);
    for (auto& key : guarded.guarded_by) key.insert(0, prefix);
  }
  for (auto& guarded : scenario.lock.guards) guarded.insert(0, prefix);
  return scenario;
}

}  // namespace holdfast::live
