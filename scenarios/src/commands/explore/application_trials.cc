#include "scenarios/src/commands/explore/application_trials.h"

#include <algorithm>
#include <map>

#include "reports/explain/diagnosis/applications.h"
#include "scenarios/src/commands/explore/site_trials.h"
#include "scenarios/src/traffic/misuse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using model::FaultSpec;
using model::Trigger;
using ProgramRole = model::ProgramSpec::Role;

// A race that half of all runs have is then missed in fewer than 1 % of the searches.
constexpr std::uint64_t kSeeds = 8;
constexpr Ms kLargeOffset(2'000);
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

// Extends the run by the faults' durations, so that the application has time to recover. A crash or
// a lost reply may also leave a key behind.
void add_recovery_time(Trial& trial, Duration ttl) {
  for (const FaultSpec& fault : trial.faults) {
    Duration time = time_to_heal(fault);
    if (fault.is<model::Delay>() && fault.duration) time += fault.as<model::Delay>()->by;
    if (fault.is<model::Crash, model::DropReply>()) time += ttl;
    trial.workload.until_ms += to_ms(time);
  }
}

// Returns the longest TTL of a lock. Without one, that is a guess: a whole run.
Duration longest_ttl(const model::Scenario& scenario, const traffic::Traffic& traffic) {
  // A longer one makes every trial slow, and may belong to a mark that only looks like a lock.
  constexpr Duration kLongestUndeclared = std::chrono::seconds(60);
  Duration longest{};
  for (const traffic::Span* const lock : traffic.locks) {
    const Duration ttl(lock->ttl);
    if (ttl <= kLongestUndeclared || lock->key == scenario.application->key) {
      longest = std::max(longest, ttl);
    }
  }
  return std::max<Duration>(Ms(10), longest > Duration() ? longest : scenario.until);
}

// Widens a gap as far as is ordinary: a late commit arrives later, and an early read returns later.
// A rival must come just then, so each trial is twice as long as the one before.
void add_lead(const Subject& subject, const traffic::Misuse& lead,
              std::vector<PlannedTrial>& plan) {
  const traffic::Call& call = *lead.culprit;
  const model::Delay delay{Duration(report::kOrdinaryDelay), call.reads.empty()
                                                                 ? model::Direction::to_server
                                                                 : model::Direction::to_client};
  const std::string& client = subject.scenario.clients[call.request->actor - 1U].name;
  Trial trial{*subject.workload,
              {{delay, client, lead.parts.back().write->host, {.at = Duration()}}}};
  for (; trial.seed <= kSeeds / 2; ++trial.seed, trial.workload.until_ms *= 2) {
    plan.push_back({"", "", "latency in a gap", trial});
  }
}

// Computing takes no simulated time, so only latency opens the windows that a race needs.
void add_ordinary_conditions(const Subject& subject, std::vector<PlannedTrial>& plan) {
  const Trigger from_start{.at = Duration()};
  std::uint64_t seed = kTrialSeed;
  const auto add = [&](std::string name, Faults faults) {
    plan.push_back({"", "", std::move(name), {*subject.workload, std::move(faults)}});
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

  // Only a second copy starts late, because different programs may rely on their order. The times
  // are within a request, within a second, and beyond one.
  const auto firsts = programs(subject.scenario, ProgramRole::copy, 1);
  for (const std::string& client : programs(subject.scenario, ProgramRole::copy, 2)) {
    if (std::ranges::count(firsts, client) > 0) continue;
    const Duration start =
        std::ranges::find(subject.scenario.clients, client, &model::ClientSpec::name)
            ->program->start;
    for (const Ms lag : {Ms(30), Ms(370), Ms(1'300)}) {
      add("late start", {on_process(model::Pause{}, client, from_start, start + lag)});
    }
  }
  for (std::uint64_t i = 1; i < kSeeds; ++i) add("no fault", {});
}

void add_faults_on_hosts(const Subject& subject, const Trigger& when, Ms long_time,
                         std::vector<PlannedTrial>& plan) {
  const auto add = [&](const std::string& name, Faults faults) {
    plan.push_back({"", "", name, {*subject.workload, std::move(faults)}});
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
  std::vector<PlannedTrial> plan{{"", "", "no fault", {*subject.workload}}};
  simulated::SimRun run(subject.scenario);
  if (run.run(kTrialSeed).jobs == 0) return plan;
  for (const traffic::Misuse& lead : find_leads(run.traffic(), /*had_faults=*/false)) {
    add_lead(subject, lead, plan);
  }
  add_ordinary_conditions(subject, plan);

  TrialParts parts(subject);
  parts.ttl = longest_ttl(subject.scenario, run.traffic());
  const std::vector<Site> sites = sites_of(subject.scenario, run.traffic());
  std::ranges::move(site_trials(subject, parts, sites), std::back_inserter(plan));

  const auto in_work = std::ranges::find_if(
      sites, [](const Site& site) { return site.hosts->empty() || site.is_dependency; });
  const Trigger halfway{.at = subject.scenario.until / 2};
  add_faults_on_hosts(subject, in_work == sites.end() ? halfway : in_work->sent, parts.percent(130),
                      plan);
  for (PlannedTrial& one : plan) add_recovery_time(one.trial, parts.ttl);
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
    Site site;
    site.process = draw.name(copies);
    site.hosts.emplace(1, draw.name(hosts));
    site.sent = site.between = {.at = Ms(draw.between(0, until - 1))};
    site.restart_after = kDowntime;
    TrialParts parts(subject);
    parts.ttl = Ms(1 + draw.length(until));
    const auto menu = site_trials(subject, parts, std::vector{site});
    faults.push_back(menu[draw.below(menu.size())].trial.faults.front());
  }
  std::erase_if(faults, [&](const FaultSpec& fault) { return !filter.allows(fault); });
  faults.resize(std::min(faults.size(), filter.max_faults));
  Trial trial{*subject.workload, std::move(faults)};
  add_recovery_time(trial, Duration());
  trial.seed = 1 + draw.below(kSeeds);
  return trial;
}

}  // namespace holdfast::explore
