#include "scenarios/src/search/anchors.h"

#include <algorithm>
#include <ranges>

#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

// Returns true for a later attempt of a waiter, whose number depends on the timing.
bool counts_attempts(const model::Trigger::OnFailpoint& point) {
  return point.nth > 1 &&
         (point.point == Failpoint::acquire_sent || point.command.starts_with("acquire "));
}

}  // namespace

bool counts_all_commands(const model::Trigger& when) {
  return when.on && when.on->point == Failpoint::command_sent && when.on->command.empty();
}

std::vector<model::Trigger> anchors_for(const model::Scenario& scenario, std::uint64_t seed,
                                        std::size_t index) {
  const model::FaultSpec& fault = scenario.faults.at(index);
  const model::Trigger& when = fault.when;
  if (when.on ? !counts_all_commands(when) && !counts_attempts(*when.on) : when.at == Duration()) {
    return {};
  }

  // Collect the failpoints of the client that is involved, or else of all.
  std::string client = when.on ? when.on->client : "";
  for (const std::string& end : {fault.target, fault.peer}) {
    if (client.empty() && is_client(scenario, end)) client = process_of(scenario, end);
  }
  std::vector<std::pair<model::Trigger, history::Nanos>> hits;
  simulated::SimRun run(scenario);
  run.observe_failpoints([&](const auto& point, history::Nanos at) {
    if (client.empty() || point.client == client) hits.push_back({{.on = point}, at});
  });
  run.run(seed);

  const auto& events = run.history().events;
  const auto fired = std::ranges::find_if(events, [index](const history::Event& event) {
    return event.is(history::Kind::fault_fired) && std::cmp_equal(event.fault_number(), index + 1);
  });
  if (fired == events.end()) return {};

  // A command's hit by number directly precedes its hit by name.
  auto next = std::ranges::find_if(hits, [&](const auto& hit) { return hit.second > fired->at; });
  const auto own =
      std::ranges::find_if(hits, [&](const auto& hit) { return hit.first.on == when.on; });
  if (counts_all_commands(when) && when.after == Duration()) next = own + 2;
  if (next == hits.begin()) return {};
  const auto& [last, at] = next[-1];

  std::vector<model::Trigger> anchors;
  const auto grant = std::ranges::find(next, hits.end(), Failpoint::acquired,
                                       [](const auto& hit) { return hit.first.on->point; });
  if (counts_attempts(*last.on) && grant != hits.end()) anchors.push_back(grant->first);
  anchors.push_back(last);
  if (at < fired->at) anchors.push_back(delayed(last, Duration(fired->at - at)));
  return anchors;
}

}  // namespace holdfast::search
