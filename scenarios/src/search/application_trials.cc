#include "scenarios/src/search/application_trials.h"

#include <algorithm>
#include <map>
#include <set>

#include "reports/check/contract/applications.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/search/draw.h"
#include "scenarios/src/search/site_trials.h"
#include "scenarios/src/traffic/http_tap.h"
#include "scenarios/src/traffic/misuse.h"
#include "scenarios/src/util/memo.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

using model::FaultSpec;
using model::Trigger;
using ProgramRole = model::ProgramSpec::Role;

// With eight seeds, fewer than 1 % of the searches miss a race that occurs in half of all runs.
constexpr std::uint64_t kSeeds = 8;
// The number of requests in a burst. Two of them race within one copy of the program, and the third
// sees the state that they leave behind.
constexpr int kBurst = 3;
const Trigger kFromStart{.at = Duration()};
constexpr Ms kLargeOffset(2'000);
constexpr Ms kLongestOrdinaryDelay(report::kOrdinaryDelay / 2 / 1'000'000);  // In each direction.

// Returns the names of the programs with this role. Takes at most `copies` from each group.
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

// Returns the longest TTL of any lock in `traffic`, or the length of the run if there is no lock.
Duration longest_ttl(const model::Scenario& scenario, const traffic::Traffic& traffic) {
  // Ignore longer TTLs, except on the declared lock key. They would make every trial slow, and may
  // belong to a marker key that only looks like a lock.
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

// Adds trials that widen the unprotected gap of the misuse `lead` by the longest ordinary delay: a
// commit after the unlock arrives later, and a read before the lock returns later. Harm needs a
// rival to arrive within the gap, so each trial runs twice as long as the one before.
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

// Returns the scenario without `scripts`, the clients that only drive the application. Faults must
// not hit those.
model::Scenario without_scripts(model::Scenario scenario, const std::set<std::string>& scripts) {
  // If every copy looks like a script, there is no application left to drive, so keep them all.
  const auto copies = programs(scenario, ProgramRole::copy, model::kMaxDriverClients);
  if (scripts.size() == copies.size()) return scenario;
  std::erase_if(scenario.clients, [&](const auto& one) { return scripts.contains(one.name); });
  return scenario;
}

bool gets_requests(const model::ClientSpec& client) { return !client.program->requests.empty(); }

// Throws if the requests of a run without faults cannot have tested anything.
void reject_useless_requests(const model::Scenario& scenario, const traffic::Traffic& traffic,
                             const history::History& history) {
  const auto server = std::ranges::find_if(scenario.clients, [&](const model::ClientSpec& one) {
    return gets_requests(one) || (!traffic.scripts.empty() && !traffic.scripts.contains(one.name));
  });
  if (server == scenario.clients.end()) return;

  const auto job = std::ranges::find_if(history.events, [](const history::Event& event) {
    return event.is(history::Kind::job_started, history::Kind::section_printed);
  });
  const history::Nanos first_job = job == history.events.end() ? traffic::kNever : job->at;
  const bool prints_jobs =
      scenario.application->job.is_set() || scenario.application->begin.is_set();
  const std::string mistake = mistake_in_requests(traffic, first_job, prints_jobs);
  if (mistake.empty()) return;
  throw external::Failure(server->program->launch, external::Failure::kRejected, mistake);
}

// Returns true if the application can be tested under `load`. Returns false if the file depends on
// its own load, for example because its check expects an empty stock or exactly two copies. That
// check would fail without any fault or misuse, which must not count as a bug.
bool tolerates(const Subject& subject, model::Load load) try {
  const auto scenario = subject.scenario_of({.workload = *subject.workload, .load = load});
  if (!scenario) return false;
  simulated::SimRun run(*scenario);
  if (run.run(kTrialSeed).jobs == 0) return false;

  bool has_failed = false, is_explained = false;
  for (const history::Event& event : run.history().events) {
    using enum history::Kind;
    has_failed |=
        event.is(check_returned) && event.check_outcome() != history::CheckOutcome::passed;
    is_explained |= event.is(requests_collided) && event.pattern() < history::Pattern::sequential;
  }
  return !has_failed || is_explained;
} catch (const external::Failure&) {
  return false;
}

// Adds the trials in which any harm is a bug.
class OrdinaryTrials {
 public:
  OrdinaryTrials(const Subject& subject, const traffic::Traffic& traffic,
                 std::vector<PlannedTrial>& plan)
      : subject_(subject),
        targets_(without_scripts(subject.scenario, traffic.scripts)),
        has_requests_(std::ranges::any_of(targets_.clients, gets_requests)),
        has_scripts_(!traffic.scripts.empty()),
        plan_(plan) {}

  // Adds trials with bursts of requests. Returns false, and adds nothing, if the application gets
  // no requests or does not tolerate a burst.
  bool add_bursts() {
    const model::Load burst{kBurst};
    if (!has_requests_ || !tolerates(subject_, burst)) return false;
    burst_ = kBurst;
    plan_.push_back({"", "", "burst", {.workload = *subject_.workload, .load = burst}});

    for (const std::string& host : hosts_of(targets_)) {
      add("burst with latency to " + host, {slow_links(host, Ms(2)).front()}, burst);
      add("burst with latency to " + host, slow_links(host, Ms(10)), burst);
      add("burst with latency to " + host, {slow_links(host, kLongestOrdinaryDelay).back()}, burst);
    }
    for (const std::string& copy : programs(targets_, ProgramRole::copy, 1)) {
      add("burst with a clock offset", {clock_ahead(copy, Duration(report::kOrdinaryOffset))},
          burst);
    }
    return true;
  }

  // Adds trials with the file's full list of requests. A burst is too short to reach a state such
  // as the last item in stock, and does not overlap with the start of a copy.
  void add_what_bursts_miss() {
    for (const std::string& host : hosts_of(targets_)) {
      add("latency to " + host, slow_links(host, kLongestOrdinaryDelay));
    }
    add("late start", late_starts(Ms(1'300)));
  }

  // Computing takes no simulated time, so only latency opens the windows that a race needs. Slow
  // links for one copy let the others overtake it. Slow links for all widen every window.
  void add_all_conditions() {
    for (const Ms delay : {Ms(10), Ms(2), kLongestOrdinaryDelay}) {
      for (const std::string& host : hosts_of(targets_)) {
        const Faults all = slow_links(host, delay);
        add("latency to " + host, {all.front()});
        if (all.size() > 1) add("latency to " + host, all);
      }
    }
    add_clock_offsets(Duration(report::kOrdinaryOffset));

    // The lags are shorter than a request, shorter than a second, and longer than a second.
    for (const Ms lag : {Ms(30), Ms(370), Ms(1'300)}) {
      for (const FaultSpec& one : late_starts(lag)) add("late start", {one});
    }
    for (std::uint64_t seed = kTrialSeed + 1; seed <= kSeeds; ++seed) {
      plan_.push_back({"", "", "no fault", {.workload = *subject_.workload, .seed = seed}});
    }
  }

  void add_clock_offsets(Duration offset) {
    for (const std::string& copy : programs(targets_, ProgramRole::copy, 2)) {
      add("clock offset", {clock_ahead(copy, offset)});
    }
  }

  // Adds trials with a third copy: some races need one copy to undo the work of another, just
  // before a third looks. Adds none if a script drives the application, because the script would
  // not know the third copy's name.
  void add_third_copy() {
    const model::Load load{burst_, /*extra_copy=*/true};
    const std::size_t declared = targets_.clients.size();
    set_load(targets_, load);
    if (!has_scripts_ && targets_.clients.size() > declared && tolerates(subject_, load)) {
      plan_.push_back({"", "", "third copy", {.workload = *subject_.workload, .load = load}});
      add("third copy", slow_links(hosts_of(targets_).front(), Ms(10)), load);

      // Stagger the starts, so that workers poll at different times. With either lag, all three
      // copies start within half a second.
      for (const Ms lag : {Ms(30), Ms(130)}) {
        if (has_own_jobs()) add("third copy", late_starts(lag), load);
      }
    }
    set_load(targets_, {});
  }

  // Returns true if a program may work without a request.
  bool has_own_jobs() const {
    const auto is_worker = [](const model::ClientSpec& one) {
      return one.is(ProgramRole::copy) && !gets_requests(one);
    };
    return targets_.application->job.is_set() || targets_.application->begin.is_set() ||
           std::ranges::any_of(targets_.clients, is_worker);
  }

 private:
  void add(std::string name, Faults faults, model::Load load = {}) {
    if (faults.empty()) return;
    plan_.push_back({"",
                     "",
                     std::move(name),
                     {.workload = *subject_.workload,
                      .faults = std::move(faults),
                      .seed = ++added_ % kSeeds + 1,
                      .load = load}});
  }

  Faults slow_links(const std::string& host, Ms delay) const {
    Faults all;
    for (const std::string& copy :
         programs(targets_, ProgramRole::copy, model::kMaxDriverClients)) {
      all.push_back({model::Delay{.by = delay}, copy, host, kFromStart});
    }
    return all;
  }

  static FaultSpec clock_ahead(const std::string& copy, Duration offset) {
    return on_process(model::ClockChange{.step = offset}, copy, kFromStart);
  }

  // Returns pauses that delay the start of each group's second copy by `lag`, and of its extra copy
  // by twice that. First copies start on time, because different programs may rely on their order.
  Faults late_starts(Ms lag) const {
    Faults faults;
    for (const model::ClientSpec& copy : targets_.clients) {
      if (copy.group.empty() || (copy.name != copy.group + "2" && !copy.program->is_extra)) {
        continue;
      }
      const Duration start = copy.program->start + (copy.program->is_extra ? 2 : 1) * lag;
      faults.push_back(on_process(model::Pause{}, copy.name, kFromStart, start));
    }
    return faults;
  }

  const Subject& subject_;
  model::Scenario targets_;
  const bool has_requests_, has_scripts_;
  std::vector<PlannedTrial>& plan_;
  int burst_ = 0;
  std::uint64_t added_ = 0;
};

// Returns the copies that a random fault may hit. Simulates one run for each file.
std::vector<std::string> attacked_copies(const Subject& subject) {
  static util::Memo<std::string, std::vector<std::string>> copies;
  return copies.get(subject.scenario.file + subject.setup, [&] {
    simulated::SimRun run(subject.scenario);
    run.run(kTrialSeed);
    return programs(without_scripts(subject.scenario, run.traffic().scripts), ProgramRole::copy,
                    model::kMaxDriverClients);
  });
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

bool omits_weaknesses(const Subject& subject, const FaultFilter& filter) {
  const auto& application = subject.scenario.application;
  return filter.only_for_bugs && application && application->key.empty();
}

std::vector<PlannedTrial> application_trials(const Subject& subject, const FaultFilter& filter) {
  std::vector<PlannedTrial> plan{{"", "", "no fault", {*subject.workload}}};
  simulated::SimRun run(subject.scenario);
  const bool had_jobs = run.run(kTrialSeed).jobs > 0;
  reject_useless_requests(subject.scenario, run.traffic(), run.history());
  if (!had_jobs) return plan;

  for (const traffic::Misuse& lead : find_leads(run.traffic(), /*had_faults=*/false)) {
    const std::string& client = subject.scenario.clients[lead.culprit->request->actor - 1U].name;
    if (!run.traffic().scripts.contains(client)) add_lead(subject, lead, plan);
  }

  // A search that includes weaknesses starts with the trials of a search for bugs only, so that it
  // finds at least the same bugs.
  const bool only_for_bugs = omits_weaknesses(subject, filter);
  OrdinaryTrials ordinary(subject, run.traffic(), plan);
  const bool is_brief = ordinary.add_bursts() && !ordinary.has_own_jobs();
  is_brief ? ordinary.add_what_bursts_miss() : ordinary.add_all_conditions();
  ordinary.add_third_copy();
  if (is_brief && !only_for_bugs) ordinary.add_all_conditions();

  TrialParts parts(subject);
  parts.ttl = longest_ttl(subject.scenario, run.traffic());
  const std::vector<Site> sites = sites_of(subject.scenario, run.traffic());
  plan.front().has_sites = !sites.empty();
  std::ranges::move(site_trials(subject, parts, sites, only_for_bugs), std::back_inserter(plan));

  if (!only_for_bugs) {
    ordinary.add_clock_offsets(kLargeOffset);
    const auto in_work = std::ranges::find_if(
        sites, [](const Site& site) { return site.hosts->empty() || site.is_dependency; });
    const Trigger halfway{.at = subject.scenario.until / 2};
    add_faults_on_hosts(subject, in_work == sites.end() ? halfway : in_work->sent,
                        parts.percent(130), plan);
  }
  for (PlannedTrial& one : plan) add_recovery_time(one.trial, parts.ttl);
  return plan;
}

Trial random_application_trial(const Subject& subject, const FaultFilter& filter,
                               std::uint64_t seed, std::uint64_t index) {
  Draw draw(seed, index);
  const auto copies = attacked_copies(subject);
  const auto hosts = hosts_of(subject.scenario);
  const std::int64_t until = subject.workload->until_ms;

  Faults faults{{model::Delay{.by = Ms(draw.between(1, kLongestOrdinaryDelay.count()))},
                 draw.name(copies),
                 draw.name(hosts),
                 {.at = Ms(draw.length(until) - 1)}}};
  if (draw.coin() && !omits_weaknesses(subject, filter)) {
    Site site;
    site.process = draw.name(copies);
    site.hosts.emplace(1, draw.name(hosts));
    site.sent = site.between = {.at = Ms(draw.between(0, until - 1))};
    site.restart_after = kDowntime;
    TrialParts parts(subject);
    parts.ttl = Ms(1 + draw.length(until));
    const auto menu = site_trials(subject, parts, std::vector{site}, /*only_for_bugs=*/false);
    faults.push_back(menu[draw.below(menu.size())].trial.faults.front());
  }
  std::erase_if(faults, [&](const FaultSpec& fault) { return !filter.allows(fault); });
  faults.resize(std::min(faults.size(), filter.max_faults));
  Trial trial{*subject.workload, std::move(faults)};
  add_recovery_time(trial, Duration());
  trial.seed = 1 + draw.below(kSeeds);
  return trial;
}

}  // namespace holdfast::search
