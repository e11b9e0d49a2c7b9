#include "scenarios/src/commands/explore/application_trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "reports/explain/diagnosis/applications.h"
#include "scenarios/src/commands/explore/trial_parts.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using model::FaultSpec;
using model::Trigger;
using ProgramRole = model::ProgramSpec::Role;

// A race that half of all runs have is then missed in fewer than 1 % of the searches.
constexpr std::uint64_t kSeeds = 8;
constexpr Ms kShortPause(500), kDowntime(1'000), kLargeOffset(2'000);
constexpr Ms kLongestOrdinaryDelay(report::kOrdinaryDelay / 2 / 1'000'000);  // In each direction.

// Returns the programs with this role. Of a group, only the first `copies` count.
std::vector<std::string> programs(const model::Scenario& scenario, ProgramRole role, int copies) {
  std::vector<std::string> names;
  std::map<std::string, int> seen;
  for (const model::ClientSpec& client : scenario.clients) {
    const bool is_wanted = client.group.empty() || ++seen[client.group] <= copies;
    if (client.is(role) && is_wanted) names.push_back(client.name);
  }
  return names;
}

// Returns the masters and the services.
std::vector<std::string> hosts_of(const model::Scenario& scenario) {
  std::vector<std::string> hosts = programs(scenario, ProgramRole::service, 1);
  hosts.insert(hosts.end(), scenario.lock.nodes.begin(), scenario.lock.nodes.end());
  return hosts;
}

// Extends the run by the faults' durations, so that the application has time to recover.
Trial with_faults(const Subject& subject, Faults faults) {
  Trial trial{*subject.workload, std::move(faults)};
  for (const FaultSpec& fault : trial.faults) {
    trial.workload.until_ms +=
        to_ms(fault.duration.value_or(fault.restart_after().value_or(Duration())));
  }
  return trial;
}

// Returns a time that outlasts the lock's key. Without one, that is a guess: a whole run.
Ms long_fault(const model::Scenario& scenario, const history::History& history) {
  history::Nanos ttl = 0;
  for (const history::Event& event : history.events) {
    if (event.is(history::Kind::key_set, history::Kind::key_ttl_changed)) {
      ttl = std::max(ttl, event.deadline() - event.at);
    }
  }
  return std::chrono::ceil<Ms>(ttl > 0 ? Duration(ttl) * 13 / 10 : scenario.until);
}

// Returns one hit for each place in each program: the one in the middle, when the program is warm
// and there is time left.
std::vector<external::ProgramHit> sites_among(const std::vector<external::ProgramHit>& hits,
                                              const model::Scenario& scenario) {
  std::map<std::pair<std::string, std::string>, std::vector<std::size_t>> places;
  for (std::size_t i = 0; i < hits.size(); ++i) {
    const auto client =
        std::ranges::find(scenario.clients, hits[i].point.client, &model::ClientSpec::name);
    if (!client->is(ProgramRole::copy)) continue;
    places[{client->program->launch.name, hits[i].place}].push_back(i);
  }

  std::vector<std::size_t> chosen;
  for (const auto& [place, all] : places) chosen.push_back(all[(all.size() - 1) / 2]);
  std::ranges::sort(chosen);
  std::vector<external::ProgramHit> sites(chosen.size());
  std::ranges::transform(chosen, sites.begin(), [&](std::size_t i) { return hits[i]; });
  return sites;
}

// Returns the faults to try at a site, with their names. `host` may be empty.
std::vector<std::pair<const char*, FaultSpec>> menu_of(const std::string& client,
                                                       const std::string& host, const Trigger& when,
                                                       Ms long_time) {
  std::vector<std::pair<const char*, FaultSpec>> menu{
      {"long pause", on_process(model::Pause{}, client, when, long_time)},
      {"short pause", on_process(model::Pause{}, client, when, kShortPause)},
      {"crash", on_process(model::Crash{.restart_after = kDowntime}, client, when)}};
  if (host.empty()) return menu;
  menu.push_back({"late request", {model::Partition{}, client, host, when, long_time}});
  menu.push_back({"lost reply", {model::DropReply{.then_reset = true}, client, host, when}});
  return menu;
}

// Computing takes no simulated time, so only latency opens the windows that a race needs.
void add_ordinary_conditions(const Subject& subject, std::vector<PlannedTrial>& plan) {
  const Trigger from_start{.at = Duration()};
  std::uint64_t seed = kTrialSeed;
  const auto add = [&](std::string name, Faults faults) {
    plan.push_back({"", "", std::move(name), with_faults(subject, std::move(faults))});
    plan.back().trial.seed = seed++ % kSeeds + 1;
  };

  // Slow links for one copy let the others overtake it. Slow links for all widen every window.
  for (const Ms delay : {Ms(10), Ms(2), kLongestOrdinaryDelay}) {
    for (const std::string& host : hosts_of(subject.scenario)) {
      Faults all;
      for (const std::string& client :
           programs(subject.scenario, ProgramRole::copy, model::kMaxDriverClients)) {
        all.push_back({model::Delay{.by = delay}, client, host, from_start});
      }
      add("latency to " + host, {all.front()});
      if (all.size() > 1) add("latency to " + host, all);
    }
  }

  for (const Duration offset : {Duration(report::kOrdinaryOffset), Duration(kLargeOffset)}) {
    for (const std::string& client : programs(subject.scenario, ProgramRole::copy, 2)) {
      add("clock offset", {on_process(model::ClockChange{.step = offset}, client, from_start)});
    }
  }
  for (std::uint64_t i = 1; i < kSeeds; ++i) add("no fault", {});
}

void add_faults_on_hosts(const Subject& subject, const Trigger& when, Ms long_time,
                         std::vector<PlannedTrial>& plan) {
  const auto add = [&](const std::string& name, Faults faults) {
    plan.push_back({"", "", name, with_faults(subject, std::move(faults))});
  };
  for (const std::string& host : hosts_of(subject.scenario)) {
    add("pause of " + host, {on_process(model::Pause{}, host, when, long_time)});
    add("crash of " + host, {on_process(model::Crash{.restart_after = kDowntime}, host, when)});
  }
  for (const model::ServerSpec& replica : subject.scenario.servers) {
    if (replica.replica_of.empty() || failover_ms(subject.scenario) > 0) continue;
    add("failover", {{model::Partition{}, replica.replica_of, replica.name, {.at = Duration()}},
                     on_process(model::Promote{}, replica.name, when)});
  }
}

}  // namespace

std::vector<PlannedTrial> application_trials(const Subject& subject) {
  std::vector<PlannedTrial> plan{{"", "", "no fault", with_faults(subject, {})}};
  simulated::SimRun run(subject.scenario);
  const auto sites = sites_among(run.record_program_hits(kTrialSeed), subject.scenario);
  const auto is_work = [](const history::Event& event) {
    return event.is(history::Kind::job_started, history::Kind::section_printed);
  };
  if (std::ranges::none_of(run.history().events, is_work)) return plan;
  add_ordinary_conditions(subject, plan);

  const Ms long_time = long_fault(subject.scenario, run.history());
  Trigger during_work{.at = subject.scenario.until / 2};
  for (std::size_t i = 0; i < sites.size(); ++i) {
    const auto& [point, place, host] = sites[i];
    if (place == "job line" || place == "begin line") during_work = {.on = point};
    for (const auto& [name, fault] : menu_of(point.client, host, {.on = point}, long_time)) {
      plan.push_back({fmt::format("{}. {}: {}", i + 1, point.client, place), place, name,
                      with_faults(subject, {fault})});
    }
  }
  add_faults_on_hosts(subject, during_work, long_time, plan);
  return plan;
}

Trial random_application_trial(const Subject& subject, const FaultFilter& filter,
                               std::uint64_t seed, std::uint64_t index) {
  Draw draw(seed, index);
  const auto copies = programs(subject.scenario, ProgramRole::copy, model::kMaxDriverClients);
  const auto hosts = hosts_of(subject.scenario);
  const std::int64_t until = subject.workload->until_ms;

  Faults faults{{model::Delay{.by = Ms(draw.between(1, kLongestOrdinaryDelay.count()))},
                 draw.name(copies),
                 draw.name(hosts),
                 {.at = Ms(draw.length(until) - 1)}}};
  if (draw.coin()) {
    const std::string client = draw.name(copies), host = draw.name(hosts);
    const Trigger when{.at = Ms(draw.between(0, until - 1))};
    const auto menu = menu_of(client, host, when, Ms(draw.length(until)));
    faults.push_back(menu[draw.below(menu.size())].second);
  }
  std::erase_if(faults, [&](const FaultSpec& fault) { return !filter.allows(fault); });
  faults.resize(std::min(faults.size(), filter.max_faults));
  Trial trial = with_faults(subject, std::move(faults));
  trial.seed = 1 + draw.below(kSeeds);
  return trial;
}

}  // namespace holdfast::explore
