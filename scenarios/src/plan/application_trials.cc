#include "scenarios/src/plan/application_trials.h"

#include <algorithm>
#include <future>
#include <map>
#include <ranges>
#include <set>

#include "reports/check/record/application_harm.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/plan/draw.h"
#include "scenarios/src/plan/site_trials.h"
#include "scenarios/src/traffic/counter_locks.h"
#include "scenarios/src/traffic/exercise.h"
#include "scenarios/src/traffic/misuse.h"
#include "scenarios/src/util/memo.h"

namespace holdfast::plan {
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
// The search waits out no longer TTL. That would make runs slow, and the key may be a mere marker.
constexpr Duration kLongestTtl = std::chrono::seconds(60);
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

// Returns the TTLs of the keys that may be locks, in rising order.
std::set<Duration> ttls_of(const model::Scenario& scenario, const traffic::Traffic& traffic) {
  std::set<Duration> ttls;
  for (const traffic::Span* const lock : traffic.locks) {
    const Duration ttl =
        std::chrono::round<std::chrono::duration<std::int64_t, std::centi>>(Duration(lock->ttl));
    const bool is_usable = ttl <= kLongestTtl || lock->key == scenario.application->key;
    if (ttl > Duration() && is_usable) ttls.insert(ttl);
  }
  return ttls;
}

// Returns the longest interval at which a program repeats a call by itself, or 1 s if there is
// none. Polling loops and schedulers have such an interval.
Duration period_of(const traffic::Traffic& traffic) {
  std::map<std::pair<history::ActorId, std::string>, std::vector<history::Nanos>> times;
  for (const traffic::Call& call : traffic.calls) {
    if (call.request->number == 0) times[{call.request->actor, call.name}].push_back(call.sent);
  }

  Duration longest{};
  for (const auto& [call, all] : times) {
    const std::size_t middle = all.size() / 2;  // The first intervals belong to the start-up.
    if (all.size() > 2) longest = std::max(longest, Duration(all[middle + 1] - all[middle]));
  }
  return longest > kLongestOrdinaryDelay ? longest : Ms(1'000);
}

// Adds trials that let a rival into the gap between an update and its lock. The first stops the
// copy there. That shows a bug only if the requests can be told apart, so the others widen the gap
// by the longest ordinary delay, for which a rival must arrive just in time.
void add_gap(const Subject& subject, const traffic::Work& gap, std::vector<PlannedTrial>& plan) {
  const bool is_early = gap.read->sent < gap.lock->begin;
  const traffic::Call& edge = is_early ? *gap.read : *gap.lock->release;
  const std::string& copy = subject.scenario.clients[edge.request->actor - 1U].name;

  // The copy may hold other locks, which must not expire.
  const Duration until = subject.scenario.until, ttl(gap.lock->ttl);
  const Duration hold = std::min(until, ttl > Duration() ? ttl : until) / 2;
  const Trigger at_edge = at_hit(copy.c_str(), Failpoint::command_sent, edge.hit);
  plan.push_back({"",
                  "",
                  "pause in a gap",
                  {*subject.workload, {on_process(model::Pause{}, copy, at_edge, hold)}}});

  const model::Delay delay{Duration(report::kOrdinaryDelay),
                           is_early ? model::Direction::to_client : model::Direction::to_server};
  Trial trial{*subject.workload, {{delay, copy, gap.write->host, kFromStart}}};
  for (; trial.seed <= 3; ++trial.seed, trial.workload.until_ms *= 2) {
    plan.push_back({"", "", "latency in a gap", trial});
  }
}

// Adds a trial that crashes a copy while a key lacks its TTL. If it can, the run lasts for two such
// TTLs, to show whether the key blocks the others, or whether they repair it. Without requests, a
// long run costs little.
void add_crash(const Subject& subject, const Site& site, bool has_requests,
               std::vector<PlannedTrial>& plan) {
  Trial trial{*subject.workload,
              {on_process(model::Crash{.restart_after = kDowntime}, site.process, site.sent)}};
  if (*site.missing_ttl <= (has_requests ? 1 : 10) * kLongestTtl) {
    trial.workload.until_ms += to_ms(2 * *site.missing_ttl);
  }
  plan.push_back({site.name, site.command, "crash", trial});
}

// Crashes a copy during its job, after each command that may take a counter or a flag as its lock.
// If that stops the work, adds a trial that is long enough to show whether the copies recover.
void add_crash_during_job(const Subject& subject, const FaultFilter& filter, const Probe& calm,
                          std::vector<PlannedTrial>& plan) {
  constexpr std::size_t kMostProbes = 4;  // Enough for both commands of two locks.
  const auto acquires = possible_counter_acquires(calm.run.traffic());
  for (const traffic::Call* const call : acquires | std::views::take(kMostProbes)) {
    const model::ClientSpec& copy = subject.scenario.clients[call->request->actor - 1U];
    if (!copy.is(ProgramRole::copy) || calm.run.traffic().scripts.contains(copy.name)) continue;

    const Trigger sent = at_hit(copy.name.c_str(), Failpoint::command_sent, call->hit);
    Trial trial{*subject.workload,
                {on_process(model::Crash{.restart_after = kDowntime}, copy.name, sent)}};
    const auto goes_on = [restart = Duration(call->sent) + kDowntime](const Probe& one) {
      return traffic::works_after({one.history(), one.run.traffic()}, restart.count());
    };
    if (!filter.allows_all(trial.faults) || !goes_on(calm)) continue;
    const auto crashed = probe(subject.scenario_of(trial));
    if (!crashed || goes_on(*crashed)) continue;

    trial.workload.until_ms += to_ms(Duration(traffic::kLastingOutage));
    plan.push_back({"", "", "crash during a job", trial});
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

// Returns true if the application can be tested under `load`. Returns false if the file depends on
// its own load, for example because its check expects an empty stock or exactly two copies. That
// check would fail without any fault or misuse, which must not count as a bug.
bool tolerates(const Subject& subject, model::Load load) try {
  const auto seen = probe(subject.scenario_of({.workload = *subject.workload, .load = load}));
  if (!seen) return false;
  if (seen->jobs == 0) return false;

  bool has_failed = false, is_explained = false;
  for (const history::Event& event : seen->history().events) {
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
        has_scripts_(!traffic.scripts.empty()),
        ttls_(ttls_of(subject.scenario, traffic)),
        period_(std::chrono::ceil<Ms>(period_of(traffic))),
        calls_per_copy_(std::ssize(traffic.calls) / std::ssize(programs(targets_, ProgramRole::copy,
                                                                        model::kMaxDriverClients))),
        plan_(plan) {}

  void add_bursts() {
    const model::Load burst{kBurst};
    const std::size_t first = plan_.size();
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
    require_tolerance(burst, first);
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

    // The lags are shorter than a request, shorter than the period, and longer than it.
    for (const Ms lag : {Ms(30), period_ * 37 / 100, period_ * 130 / 100}) {
      for (const FaultSpec& one : late_starts(lag)) add("late start", {one});
    }
    for (std::uint64_t seed = kTrialSeed + 1; seed <= kSeeds; ++seed) {
      plan_.push_back({"", "", "no fault", {.workload = *subject_.workload, .seed = seed}});
    }
  }

  // Adds trials in which a copy starts just after the first key of another would expire. In one of
  // each pair, latency makes the work as slow as it can ordinarily be, and the run is longer by
  // that.
  void add_starts_after_expiry() {
    constexpr std::size_t kMostTtls = 3;  // A program may draw its TTLs at random.
    for (const Duration ttl : ttls_ | std::views::take(kMostTtls)) {
      Faults faults = late_starts(std::chrono::ceil<Ms>(ttl) + Ms(30));
      if (faults.empty()) return;
      add("start after a TTL", faults);

      for (const std::string& host : hosts_of(targets_)) {
        std::ranges::move(slow_links(host, kLongestOrdinaryDelay), std::back_inserter(faults));
      }
      add("start after a TTL, with latency", faults);
      plan_.back().trial.workload.until_ms +=
          to_ms(std::min<Duration>(kLongestTtl, calls_per_copy_ * 2 * kLongestOrdinaryDelay));
    }
  }

  // Adds a trial in which a copy starts just after another has begun its first job.
  void add_start_during_job(const traffic::Traffic& traffic) {
    const auto job =
        std::ranges::find(traffic.calls, traffic::Call::Kind::line, &traffic::Call::kind);
    if (job == traffic.calls.end()) return;
    add("start during a job", late_starts(std::chrono::ceil<Ms>(Duration(job->sent)) + Ms(10)));
  }

  // Adds clock errors that are large for this program.
  void add_large_offsets() {
    add_clock_offsets(period_ * 130 / 100);
    if (!ttls_.empty()) add_clock_offsets(*ttls_.rbegin() * 130 / 100);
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
    if (!has_scripts_ && targets_.clients.size() > declared) {
      const std::size_t first = plan_.size();
      plan_.push_back({"", "", "third copy", {.workload = *subject_.workload, .load = load}});
      add("third copy", slow_links(hosts_of(targets_).front(), Ms(10)), load);

      // Stagger the starts, so that workers poll at different times. With either lag, all three
      // copies start within half a second.
      for (const Ms lag : {Ms(30), Ms(130)}) {
        if (has_own_jobs()) add("third copy", late_starts(lag), load);
      }
      require_tolerance(load, first);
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
  // Makes the trials from `first` on use the file's own load if it does not tolerate `load`.
  // Finding that out takes a run, so it waits until the first of those trials is due.
  void require_tolerance(model::Load load, std::size_t first) {
    const std::shared_future<bool> is_tolerated =
        std::async(std::launch::deferred, tolerates, std::cref(subject_), load);
    for (PlannedTrial& one : plan_ | std::views::drop(first)) {
      one.complete = [is_tolerated, &scenario = subject_.scenario](PlannedTrial& due) {
        if (is_tolerated.get()) return;
        due.trial.load = {};
        std::erase_if(due.trial.faults,
                      [&](const FaultSpec& fault) { return !is_client(scenario, fault.target); });
      };
    }
  }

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
  const bool has_scripts_;
  const std::set<Duration> ttls_;
  const Ms period_;
  const std::int64_t calls_per_copy_;
  std::vector<PlannedTrial>& plan_;
  int burst_ = 0;
  std::uint64_t added_ = 0;
};

// Returns the copies that a random fault may hit. Simulates one run for each file.
std::vector<std::string> attacked_copies(const Subject& subject) {
  static util::Memo<std::string, std::vector<std::string>> copies;
  return copies.get(subject.scenario.file + subject.setup, [&] {
    const auto seen = probe(subject.scenario);
    return programs(without_scripts(subject.scenario, seen->run.traffic().scripts),
                    ProgramRole::copy, model::kMaxDriverClients);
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
  const auto seen = probe(subject.scenario);
  if (const auto [program, reason] =
          traffic::find_idleness(subject.scenario, {seen->history(), seen->run.traffic()});
      program) {
    throw external::Failure(program->program->launch, external::Failure::kRejected, reason);
  }
  if (seen->jobs == 0) return plan;
  plan.front().exercise = describe_exercise(seen->run.traffic());

  // The narrow windows come first, because a load test does not find them.
  for (const traffic::Work& gap : find_gaps(seen->run.traffic())) {
    const std::string& client = subject.scenario.clients[gap.write->request->actor - 1U].name;
    if (!seen->run.traffic().scripts.contains(client)) add_gap(subject, gap, plan);
  }
  const bool has_requests = std::ranges::any_of(subject.scenario.clients, gets_requests);
  const std::vector<Site> sites = sites_of(subject.scenario, seen->run.traffic());
  plan.front().has_sites = !sites.empty();
  for (const Site& site : sites) {
    if (site.missing_ttl) add_crash(subject, site, has_requests, plan);
  }
  add_crash_during_job(subject, filter, *seen, plan);

  // A search that includes weaknesses starts with the trials of a search for bugs only, so that it
  // finds at least the same bugs.
  const bool only_for_bugs = omits_weaknesses(subject, filter);
  OrdinaryTrials ordinary(subject, seen->run.traffic(), plan);
  if (has_requests) ordinary.add_bursts();
  if (ordinary.has_own_jobs()) ordinary.add_starts_after_expiry();
  ordinary.add_start_during_job(seen->run.traffic());
  const bool is_brief = has_requests && !ordinary.has_own_jobs();
  is_brief ? ordinary.add_what_bursts_miss() : ordinary.add_all_conditions();
  ordinary.add_third_copy();
  if (is_brief && !only_for_bugs) ordinary.add_all_conditions();

  TrialParts parts(subject);
  const std::set<Duration> ttls = ttls_of(subject.scenario, seen->run.traffic());
  parts.ttl = ttls.empty() ? subject.scenario.until : *ttls.rbegin();
  std::ranges::move(site_trials(subject, parts, sites, only_for_bugs), std::back_inserter(plan));

  if (!only_for_bugs) {
    ordinary.add_large_offsets();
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

}  // namespace holdfast::plan
