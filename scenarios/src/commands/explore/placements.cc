#include "scenarios/src/commands/explore/placements.h"

#include <compare>
#include <map>

#include "scenarios/src/clients/observer_bridge.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using model::FaultSpec;

constexpr const char* kAnyClient = "CLIENT";

// Identifies a command or a failpoint hit, in the order of the search.
struct Place {
  history::Nanos at = 0;
  std::string client;
  std::string failpoint = {};  // Empty for a command.
  std::uint64_t nth = 0;
  auto operator<=>(const Place&) const = default;
};

// Runs the scenario, and returns for each of its places the trigger that injects a fault there.
std::map<Place, model::Trigger> places_of(const model::Scenario& scenario) {
  std::map<Place, model::Trigger> places;
  simulated::SimRun run(scenario);
  run.observe_failpoints([&](const model::Trigger::OnFailpoint& hit, history::Nanos at) {
    places[{at, hit.client, model::kFailpointNames.word(hit.point), hit.nth}].on = hit;
  });
  run.run(kTrialSeed);

  // A fault at a client's command fires one nanosecond before the server executes the command.
  const history::History& history = run.history();
  for (const history::Event& event : history.events) {
    if (!event.is(history::Kind::command_executed)) continue;
    const std::string& client = history.actors[event.actor];
    if (is_client(scenario, client)) places[{event.at, client}].at = Duration(event.at - 1);
  }
  return places;
}

struct Placer {
  const Subject& subject;
  const std::function<bool(const Trial&)>& visit;
  std::vector<FaultSpec> menu;
  Trial trial = {subject.workload.value_or(minimal_workload(subject.scenario))};

  // Adds `count` more faults to `trial` in every way, none of them before `from`, and visits each
  // result. Returns false as soon as `visit` does.
  bool place(std::size_t count, history::Nanos from) {
    if (count == 0) return visit(trial);
    const auto scenario = subject.scenario_of(trial);
    if (!scenario) return true;

    for (const auto& [where, trigger] : places_of(*scenario)) {
      if (where.at < from) continue;
      for (const FaultSpec& choice : menu) {
        FaultSpec& fault = trial.faults.emplace_back(choice);
        fault.when = trigger;
        if (fault.target == kAnyClient) fault.target = where.client;
        if (!place(count - 1, where.at)) return false;
        trial.faults.pop_back();
      }
    }
    return true;
  }
};

}  // namespace

std::vector<FaultSpec> fault_menu(const Subject& subject, const FaultFilter& filter) {
  // Each duration is just long enough for a lease to expire, a failover to end or a call to time
  // out.
  const LockOptions& options = subject.scenario.lock.options;
  const Ms failover(failover_ms(subject.scenario));
  const Duration expiry = options.ttl + options.ttl / 5;
  const Duration outage = expiry + failover;
  const Duration timeout = 2 * clients::request_timeout(options);

  std::vector<FaultSpec> menu;
  const auto add = [&](FaultSpec fault, std::optional<Duration> duration = {}) {
    fault.duration = duration;
    if (filter.allows(fault)) menu.push_back(std::move(fault));
  };
  add({model::Pause{}, kAnyClient}, expiry);
  add({model::Crash{}, kAnyClient});
  add({model::ClockChange{.step = -expiry}, kAnyClient});

  for (const model::ServerSpec& server : subject.scenario.servers) {
    if (!server.replica_of.empty()) {
      add({model::Partition{}, server.replica_of, server.name}, outage);
      if (failover == Ms::zero()) add({model::Promote{}, server.name});
      continue;
    }
    add({model::Reset{}, kAnyClient, server.name});
    add({model::DropReply{.then_reset = true}, kAnyClient, server.name});
    add({model::Delay{.by = timeout}, kAnyClient, server.name}, timeout);
    add({model::Partition{}, kAnyClient, server.name}, expiry);
    add({model::ErrorReply{"OOM command not allowed"}, server.name}, timeout);
    add({model::Pause{}, server.name}, outage);
    add({model::Restart{}, server.name});
    add({model::ClockChange{.step = expiry}, server.name});
    add({model::Flush{}, server.name});
  }
  return menu;
}

bool for_each_placement(const Subject& subject, const FaultFilter& filter, std::size_t count,
                        const std::function<bool(const Trial&)>& visit) {
  return Placer{subject, visit, fault_menu(subject, filter)}.place(count, 0);
}

std::vector<Trial> client_interruptions(const Subject& subject, const FaultFilter& filter) {
  std::vector<Trial> trials;
  for_each_placement(subject, filter, 1, [&](const Trial& trial) {
    const FaultSpec& fault = trial.faults.front();
    const bool stops_client =
        fault.is<model::Pause, model::Crash>() && is_client(subject.scenario, fault.target);
    // The fixed trials delay commands, too, but not with the timing of a file's own clients.
    const bool is_delay = subject.workload && fault.is<model::Delay>();
    if ((stops_client || is_delay) && fault.when.on) trials.push_back(trial);
    return trials.size() < 200;
  });
  return trials;
}

}  // namespace holdfast::explore
