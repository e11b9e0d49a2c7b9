#include "scenarios/src/commands/explore/placements.h"

#include <fmt/format.h>

#include <compare>
#include <nlohmann/json.hpp>
#include <set>

#include "scenarios/src/clients/observer_bridge.h"
#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

struct Place {
  history::Nanos at = 0;
  std::string client;
  std::string trigger;  // JSON members.
  auto operator<=>(const Place&) const = default;
};

std::set<Place> places_of(const model::Scenario& scenario) {
  std::set<Place> places;
  simulated::SimRun run(scenario);
  const history::History& history = run.history();
  run.observe_failpoints([&](const model::Trigger::OnFailpoint& hit, history::Nanos at) {
    places.insert({at, hit.client,
                   fmt::format(R"("on": {{ "client": "{}", "point": "{}", "nth": {} }})",
                               hit.client, model::kFailpointNames.word(hit.point), hit.nth)});
  });
  run.run(kTrialSeed);
  for (const history::Event& event : history.events) {
    if (!event.is(history::Kind::command_executed)) continue;
    const std::string& client = history.actors[event.actor];
    if (!is_client(scenario, client)) continue;
    places.insert({event.at, client, fmt::format(R"("at": "{}ns")", event.at - 1)});
  }
  return places;
}

struct Placer {
  const Subject& subject;
  const std::function<bool(const std::string&)>& visit;
  std::vector<std::string> menu;
  Workload workload = subject.workload.value_or(minimal_workload(subject.scenario));
  std::vector<std::string> placed = {};

  // Adds `count` more faults in every way, none of them before `from`.
  bool place(std::size_t count, history::Nanos from) {
    if (count == 0) return visit(workload.trial(placed));
    const auto scenario = subject.parse(workload.trial(placed));
    if (!scenario) return true;
    for (const Place& where : places_of(*scenario)) {
      if (where.at < from) continue;
      for (std::string fault : menu) {
        constexpr std::string_view kPlaceholder = "\"CLIENT\"";
        if (const auto at = fault.find(kPlaceholder); at != std::string::npos) {
          fault.replace(at + 1, kPlaceholder.size() - 2, where.client);
        }
        placed.push_back(fmt::format("{{ {}, {} }}", fault, where.trigger));
        if (!place(count - 1, where.at)) return false;
        placed.pop_back();
      }
    }
    return true;
  }
};

}  // namespace

std::vector<std::string> fault_menu(const Subject& subject, const FaultFilter& filter) {
  using model::duration_literal;
  const model::Scenario& model = subject.scenario;
  const Duration ttl = model.lock.options.ttl;
  const std::chrono::milliseconds failover(failover_ms(model));
  const std::string expiry = duration_literal(ttl + ttl / 5);
  const std::string outage = duration_literal(ttl + ttl / 5 + failover);
  const std::string timeout = duration_literal(2 * clients::request_timeout(model.lock.options));
  std::vector<std::string> menu{fmt::format(R"("pause": "CLIENT", "for": "{}")", expiry),
                                R"("crash": "CLIENT")",
                                fmt::format(R"("clock": "CLIENT", "step": "-{}")", expiry)};
  for (const model::ServerSpec& server : model.servers) {
    const auto add = [&](std::string_view fault) {
      menu.push_back(fmt::format(fmt::runtime(fault), fmt::arg("server", server.name),
                                 fmt::arg("master", server.replica_of), fmt::arg("expiry", expiry),
                                 fmt::arg("outage", outage), fmt::arg("timeout", timeout)));
    };
    if (!server.replica_of.empty()) {
      add(R"("partition": ["{master}", "{server}"], "for": "{outage}")");
      if (failover.count() == 0) add(R"("promote": "{server}")");
      continue;
    }
    add(R"("reset": ["CLIENT", "{server}"])");
    add(R"("drop_reply": ["CLIENT", "{server}"], "reset": true)");
    add(R"("delay": ["CLIENT", "{server}"], "by": "{timeout}", "for": "{timeout}")");
    add(R"("partition": ["CLIENT", "{server}"], "for": "{expiry}")");
    add(R"("error": "{server}", "text": "OOM command not allowed", "for": "{timeout}")");
    add(R"("pause": "{server}", "for": "{outage}")");
    add(R"("restart": "{server}")");
    add(R"("clock": "{server}", "step": "{expiry}")");
    add(R"("flush": "{server}")");
  }
  std::erase_if(menu, [&](const std::string& fault) { return !filter.allows(fault); });
  return menu;
}

bool for_each_placement(const Subject& subject, const FaultFilter& filter, std::size_t count,
                        const std::function<bool(const std::string&)>& visit) {
  return Placer{subject, visit, fault_menu(subject, filter)}.place(count, 0);
}

std::vector<std::string> client_interruptions(const Subject& subject, const FaultFilter& filter) {
  std::vector<std::string> trials;
  for_each_placement(subject, filter, 1, [&](const std::string& trial) {
    const auto fault = nlohmann::json::parse(trial)["faults"][0];
    const std::string target = fault.value("pause", fault.value("crash", ""));
    if (fault.contains("on") && is_client(subject.scenario, target)) trials.push_back(trial);
    return trials.size() < 200;
  });
  return trials;
}

}  // namespace holdfast::explore
