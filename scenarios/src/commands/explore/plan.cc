#include "scenarios/src/commands/explore/plan.h"

#include <algorithm>
#include <array>

#include "reports/check/thresholds.h"
#include "scenarios/src/commands/explore/application_trials.h"
#include "scenarios/src/commands/explore/site_trials.h"
#include "scenarios/src/worlds/common/lock_claims.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using model::ClientSpec;
using model::Direction;
using model::FaultSpec;
using model::PartitionMode;
using model::Step;
using model::Trigger;

// A semaphore needs a client for each permit, and each driver client is a process.
constexpr int kMostPermits = 8;

// Builds the trials that belong to no site.
class OtherTrials : TrialParts {
 public:
  explicit OtherTrials(const TrialParts& parts) : TrialParts(parts) {}

  std::vector<PlannedTrial> workloads() {
    add_without_faults();
    add_rapid_callers();
    add_lasting_conditions();
    return std::exchange(trials_, {});
  }

  std::vector<PlannedTrial> situations() {
    add_failover();
    add_faults_on_holder();
    add_faults_on_waiter();
    add_long_outages();
    add_wrong_clocks();
    return std::exchange(trials_, {});
  }

 private:
  Trial& add(std::string name, Workload load, Faults faults = {}) {
    trials_.push_back({"", "", std::move(name), {std::move(load), std::move(faults)}});
    return trials_.back().trial;
  }

  Trigger at_command(const char* name, std::size_t nth) const {
    return at_hit(name, claims.records_requests ? Failpoint::acquire_sent : Failpoint::command_sent,
                  nth);
  }

  void add_without_faults() {
    const auto at_once = [&](const char* name) { return client(name, {}, long_wait, percent(40)); };
    add("simultaneous start", with_epilogue({at_once("A"), at_once("B"), at_once("C")}));

    // The second holder has waited for long, and holds the lock when the first one releases it.
    add("work beyond the TTL",
        workload({holder(has_watchdog ? 350 : 150), waiter(has_watchdog ? 150 : 90)}));
  }

  // Callers in one process take the lock without working, and some give up within a round trip or
  // two. Only the end of a burst can leave a waiter behind, so there are several.
  void add_rapid_callers() {
    if (!worlds::can_share_process(scenario)) return;
    constexpr int kBursts = 6;
    const auto rapid = [&](const char* name, Ms wait) {
      using enum Step::Kind;
      const std::vector<Step> turn{client(name, {}, wait, {}).steps.front(), {release, key}};
      const std::vector<Step> burst{{.kind = repeat, .times = 2, .steps = turn},
                                    {.kind = sleep, .duration = percent(300)}};
      return ClientSpec{.name = name,
                        .steps = {{.kind = repeat, .times = kBursts, .steps = burst}}};
    };

    Workload load = workload({rapid("A", Ms(2)), in_process_of_a(rapid("B", long_wait)),
                              in_process_of_a(rapid("C", {})), rapid("D", long_wait)});
    add("rapid callers", load);
    add("rapid callers on a slow link", load,
        on_masters(model::Delay{.by = Ms(2)}, "A", {.at = Ms()}));
  }

  void add_lasting_conditions() {
    if (has_watchdog || claims.can_extend) {
      const model::Delay slow{.by = percent(10), .direction = Direction::to_client};
      add("long hold on a slow link",
          workload({extending(holder(500), 11), waiter(25, percent(400))}),
          on_masters(slow, "A", held_));
    }

    // A minority fails for good while A holds the lock.
    for (const bool is_dead : {true, false}) {
      Faults faults =
          is_dead ? on_masters(model::Crash{}, "", held_) : on_masters(model::Pause{}, "", held_);
      faults.erase(faults.begin(), faults.end() - (std::ssize(faults) - 1) / 2);
      if (faults.empty()) return;
      add(is_dead ? "dead minority" : "silent minority",
          with_epilogue({extending(holder(has_watchdog ? 150 : 90), 1), waiter(50)}), faults);
    }
  }

  // The master loses its replicas. In the second trial, it is replaced while A can still reach it.
  void add_failover() {
    const std::string& master = masters.front();
    const auto replica =
        std::ranges::find(scenario.servers, master, &model::ServerSpec::replica_of);
    if (replica == scenario.servers.end()) return;

    // A's second acquire finds that the replica lags.
    const Trigger start = after_warm_up_;
    add("lagging replica",
        with_epilogue(
            {warmed_up(client("A", {}, {}, percent(25))), waiter(25, kAfterWarmUp + percent(25))}),
        {{model::Partition{}, master, replica->name, start, kAfterWarmUp + percent(50)}});

    const Ms failover(failover_ms(scenario));
    if (failover == Ms::zero()) {
      add("failover", workload({warmed_up(holder(75)), waiter(25, kAfterWarmUp)}),
          {{model::Partition{}, master, replica->name, start, kAfterWarmUp + ttl},
           on_process(model::Promote{}, replica->name, delayed(start, kAfterWarmUp))});
      return;
    }

    std::vector<std::string> others =
        scenario.cluster ? server_names(scenario) : scenario.sentinels;
    if (!scenario.cluster) others.push_back(replica->name);
    others.emplace_back("B");
    std::erase(others, master);
    Faults faults;
    for (const std::string& other : others) {
      const bool is_client = other == "B";
      faults.push_back({model::Partition{PartitionMode::refuse}, is_client ? other : master,
                        is_client ? master : other, start, failover + 2 * ttl});
    }

    // The time of the failover is unknown, so A holds the lock again and again.
    ClientSpec looping = holder(75);
    const auto rounds = static_cast<int>(std::min<std::int64_t>(failover / percent(75) + 2, 100));
    looping.steps = {{.kind = Step::Kind::repeat, .times = rounds, .steps = looping.steps}};
    add("failover", workload({warmed_up(looping), waiter(75, kAfterWarmUp)}), faults);
  }

  void add_faults_on_holder() {
    add("pause in a hold", workload({holder(75), waiter(25)}),
        {on_process(model::Pause{}, "A", held_, percent(150))});
    add("silent server for a single attempt",
        with_epilogue({warmed_up(client("A", {}, {}, percent(50))), waiter(90, kAfterWarmUp)}),
        on_masters(model::Partition{.direction = Direction::to_client}, "A", after_warm_up_,
                   kAfterWarmUp / 2 + percent(130)));
    if (!has_watchdog) return;

    // The watchdog must notice that its key is another's, or is out of reach.
    add("long partition of a holder", workload({holder(350), waiter(90)}),
        on_masters(model::Partition{}, "A", held_, percent(300)));
    add("outage of a holder", workload({holder(300), waiter(250)}),
        on_masters(model::Partition{PartitionMode::refuse}, "A", held_, percent(45)));
  }

  void add_faults_on_waiter() {
    // B is paused between one of its first commands and A's release.
    const ClientSpec late =
        client("B", percent(25) - std::min(percent(25), Ms(50)), long_wait, percent(25));
    for (const std::size_t nth : {1U, 2U}) {
      add("pause around a release", workload({holder(25), late}),
          {on_process(model::Pause{}, "B", at_command("B", nth), Ms(200))});
    }

    // B's first attempt, or the command that follows it, is stuck on an old connection.
    for (const std::size_t nth : {std::size_t{1}, masters.size() + 1}) {
      add("stall that heals during a hold",
          workload({holder(50), waiter(75), client("C", percent(30), {}, percent(10))}),
          on_masters(model::Partition{PartitionMode::stall}, "B", at_command("B", nth), long_wait))
          .heals_during_hold = "B";
    }
  }

  // A repeats one call through an outage, as a periodic job does, and again long after it. What a
  // library accumulates with each failure, such as a pool's connections, must not outlast that.
  void add_long_outages() {
    constexpr int kFailures = 10;  // More than the eight connections of Jedis's default pool.
    using enum Step::Kind;
    const ClientSpec turn = client("A", {}, percent(50), percent(10));
    const Duration outage = (kFailures + 1) * ttl;
    std::vector<Step> steps = turn.steps;
    steps.insert(steps.end(),
                 {{.kind = sleep, .duration = kAfterWarmUp},
                  {.kind = repeat, .times = kFailures, .steps = turn.steps},
                  {.kind = sleep, .duration = outage + Duration(check::kLongestRecovery)},
                  {.kind = repeat, .times = 2, .steps = turn.steps}});
    Workload load = workload({{.name = "A", .steps = steps}});
    load.until_ms += to_ms(2 * outage + Duration(check::kLongestRecovery));

    add("long outage", load,
        on_masters(model::Partition{PartitionMode::refuse}, "A", after_warm_up_, outage));
    add("many errors", load, on_masters(rejected_writes(), "A", after_warm_up_, outage));
  }

  void add_wrong_clocks() {
    using model::ClockChange;
    const Workload pair = workload({holder(75), waiter(25)});
    add("server clock jumps ahead", pair, on_masters(ClockChange{.step = ttl}, "", held_));
    add("holder's clock stops", pair,
        {on_process(ClockChange{ClockChange::Mode::freeze}, "A", held_, percent(150))});
    add("holder's clock jumps back", workload({holder(150), waiter(25)}),
        {on_process(ClockChange{.step = -ttl}, "A", at_command("A", 1))});
    add("waiter's clock jumps ahead", pair,
        {on_process(ClockChange{.step = 2 * ttl}, "B", {.at = percent(10)})});
  }

  const Trigger held_ = at_hit("A", Failpoint::acquired, 1, percent(10));
  const Trigger after_warm_up_ = at_hit("A", Failpoint::released, 1, kAfterWarmUp / 2);
  std::vector<PlannedTrial> trials_;
};

}  // namespace

bool can_generate_clients(const model::Scenario& scenario) {
  // Below this TTL, a tenth of it is no longer a whole number of milliseconds.
  const bool is_too_short = scenario.lock.options.ttl < Ms(10);
  const bool mixes_locks = std::ranges::any_of(
      scenario.clients, [](const ClientSpec& client) { return client.driver.has_value(); });
  const auto is_taken = [&](const char* name) {
    return find_server(scenario, name) != nullptr || is_sentinel(scenario, name);
  };
  return !mixes_locks && !is_too_short && scenario.lock.permits <= kMostPermits &&
         std::ranges::none_of(std::array{"A", "B", "C", "D", "N"}, is_taken);
}

static std::vector<PlannedTrial> lock_trials(const Subject& subject) {
  const bool generates = can_generate_clients(subject.scenario);
  const TrialParts parts(subject);
  std::vector<PlannedTrial> plan = site_trials(subject, parts, generates);
  if (generates) {
    OtherTrials others(parts);
    const auto workloads = others.workloads(), situations = others.situations();
    const auto first_site =
        std::ranges::find_if(plan, [](const PlannedTrial& one) { return !one.site.empty(); });
    plan.insert(first_site, workloads.begin(), workloads.end());
    plan.insert(plan.end(), situations.begin(), situations.end());
  }
  return plan;
}

std::vector<PlannedTrial> plan_trials(const Subject& subject, const FaultFilter& filter) {
  auto plan = subject.scenario.application ? application_trials(subject) : lock_trials(subject);
  std::erase_if(plan, [&](const PlannedTrial& one) {
    const auto is_allowed = [&](const FaultSpec& fault) { return filter.allows(fault); };
    const Faults& faults = one.trial.faults;
    return (filter.max_faults == 0 && !faults.empty()) || !std::ranges::all_of(faults, is_allowed);
  });
  return plan;
}

Trial with_final_durations(const Subject& subject, Trial trial) {
  const auto scenario = trial.heals_during_hold.empty() ? std::nullopt : subject.scenario_of(trial);
  if (!scenario) return trial;

  simulated::SimRun run(*scenario);
  run.run(kTrialSeed);
  const history::History& history = run.history();
  const auto fired =
      std::ranges::find(history.events, history::Kind::fault_fired, &history::Event::kind);
  const auto hold = std::find_if(fired, history.events.end(), [&](const history::Event& event) {
    return event.is(history::Kind::acquire_returned) && event.acquired() &&
           history.actors[event.actor] == trial.heals_during_hold;
  });
  if (hold == history.events.end()) return trial;

  // The third client calls just after the faults have ended.
  const Duration margin = subject.scenario.lock.options.ttl / 10;
  for (FaultSpec& fault : trial.faults) {
    fault.duration = std::chrono::ceil<Ms>(Duration(hold->at - fired->at) + margin);
  }
  trial.workload.clients[2].steps.front().duration =
      std::chrono::ceil<Ms>(Duration(hold->at) + 2 * margin);
  return trial;
}

}  // namespace holdfast::explore
