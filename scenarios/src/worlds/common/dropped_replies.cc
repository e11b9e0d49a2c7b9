#include "scenarios/src/worlds/common/dropped_replies.h"

#include <map>
#include <utility>

namespace holdfast::worlds {

using history::Event;
using history::Kind;

void discount_unrelated_drops(const model::Scenario& scenario, history::History& history) {
  const history::Setup& setup = history.setup;
  if (setup.drivers.empty() || !setup.evidence.server_keys) return;

  // When each node last ran a lock command of each process.
  std::map<std::pair<history::ActorId, history::NodeId>, history::Nanos> executed;
  std::map<std::int64_t, Event> fired;
  const auto is_unrelated_drop = [&](const Event& event) {
    if (event.is(Kind::command_executed)) {
      executed[{setup.process_of(event.actor), event.node}] = event.at;
    }
    if (event.is(Kind::fault_fired)) fired[event.fault_number()] = event;
    if (!event.is(Kind::fault_verified) || !fired.contains(event.fault_number())) return false;

    const Event& start = fired[event.fault_number()];
    const bool on_lock_server = start.node != 0 && start.node <= scenario.servers.size();
    const auto& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    if (!fault.is<model::DropReply>() || !on_lock_server || !setup.driver_of(start.actor)) {
      return false;
    }

    const auto last = executed.find({setup.process_of(start.actor), start.node});
    return last == executed.end() || last->second < start.at - setup.slack;
  };

  for (Event event : std::exchange(history.events, {})) {
    event.seq = static_cast<std::uint32_t>(history.events.size());
    if (!is_unrelated_drop(event)) history.events.push_back(event);
  }
}

}  // namespace holdfast::worlds
