#include "scenarios/src/search/plan.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "reports/check/thresholds.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/search/application_trials.h"
#include "scenarios/src/search/site_trials.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

using model::ClientSpec;
using model::Direction;
using model::FaultSpec;
using model::PartitionMode;
using model::Step;
using model::Trigger;

// A semaphore needs a client for each permit, and each driver client is a process.
constexpr int kMostPermits = 8;

// Simulates the trial, and lets its faults end shortly after B has got the lock despite them. The
// third client calls just after that.
void heal_during_hold(const Subject& subject, Trial& trial) {
  const auto scenario = subject.scenario_of(trial);
  if (!scenario) return;

  simulated::SimRun run(*scenario);
  run.run(kTrialSeed);
  const history::History& history = run.history();
  const auto fired =
      std::ranges::find(history.events, history::Kind::fault_fired, &history::Event::kind);
  const auto hold = std::find_if(fired, history.events.end(), [&](const history::Event& event) {
    return event.is(history::Kind::acquire_returned) && event.acquired() &&
           history.actors[event.actor] == "B";
  });
  if (hold == history.events.end()) return;

  const Duration margin = subject.scenario.lock.options.ttl / 10;
  for (FaultSpec& fault : trial.faults) {
    fault.duration = std::chrono::ceil<Ms>(Duration(hold->at - fired->at) + margin);
  }
  trial.workload.clients[2].steps.front().duration =
      std::chrono::ceil<Ms>(Duration(hold->at) + 2 * margin);
}

// Builds the trials that belong to no site.
class OtherTrials : TrialParts {
 public:
  OtherTrials(const Subject& subject, const TrialParts& parts)
      : TrialParts(parts), subject_(subject) {}

  std::vector<PlannedTrial> workloads() {
    add_long_work();
    add_exception();
    add_lasting_conditions();
    return std::exchange(trials_, {});
  }

  std::vector<PlannedTrial> situations() {
    add_failover();
    add_faults_on_holder();
    add_former_holders();
    add_evictions();
    add_faults_on_waiter();
    add_long_outages();
    add_wrong_clocks();
    return std::exchange(trials_, {});
  }

 private:
  PlannedTrial& add(std::string name, Workload load, Faults faults = {}) {
    trials_.push_back({"", "", std::move(name), {std::move(load), std::move(faults)}});
    return trials_.back();
  }

  Trigger at_command(const char* name, std::size_t nth) const {
    return at_hit(name, claims.records_requests ? Failpoint::acquire_sent : Failpoint::command_sent,
                  nth);
  }

  // Adds a trial in which A works beyond the TTL. B gets the lock after a long wait, and holds it
  // when A releases. This exposes the bugs that need no fault.
  void add_long_work() {
    add("work beyond the TTL",
        workload({holder(has_watchdog ? 350 : 150), waiter(has_watchdog ? 150 : 90)}));
  }

  // Adds a trial in which A's protected code throws. A newcomer then tries once to get the lock, as
  // soon as A's release must have taken effect.
  void add_exception() {
    if (!scenario.lock.driver()) return;
    const Ms later =
        percent(10) + std::chrono::ceil<Ms>(Duration(check::kBackgroundGrace + check::kTransit));
    Clients turns{holder(10), poller("N", later, percent(10), 1)};
    turns.front().steps.back().throws = true;
    add("protected code throws", workload(turns));
  }

  void add_lasting_conditions() {
    if (has_watchdog || claims.can_extend) {
      const model::Delay slow{.by = percent(10), .direction = Direction::to_client};
      add("long hold on a slow link",
          workload({extending(holder(500), 11), waiter(25, percent(400))}),
          on_masters(slow, "A", held_));
    }

    // If the lock counts its lease from the reply instead of the request, this delay makes its
    // deadline late. The delay must stay below the client's timeouts.
    const model::Delay late{.by = std::min(percent(3), Ms(100)), .direction = Direction::to_client};
    add("slow grant", workload({holder(120), waiter(25, percent(60))}),
        on_masters(late, "A", {.at = Ms()}));

    // A minority fails for good while A holds the lock.
    const std::array<std::pair<const char*, model::Fault>, 3> failures{
        {{"dead minority", model::Crash{}},
         {"silent minority", model::Pause{}},
         {"erroring minority", rejected_writes()}}};
    for (const auto& [name, failure] : failures) {
      const Faults faults = on_minority(on_masters(failure, "", held_));
      Workload load = workload({extending(holder(has_watchdog ? 150 : 90), 1), waiter(50)});
      load.clients.push_back(poller("N", 4 * long_wait, percent(10), 1));
      if (!faults.empty()) add(name, load, faults);
    }
  }

  // Adds trials in which A loses the lock or crashes. What A leaves behind must harm nobody.
  void add_former_holders() {
    add("crash after a long hold", workload({extending(holder(900), 26), waiter(25, percent(800))}),
        {on_process(model::Crash{}, "A", at_hit("A", Failpoint::acquired, 1, percent(800)))});

    const FaultSpec pause = on_process(model::Pause{}, "A", held_, percent(200));
    const ClientSpec unaware = extending(holder(500), 9);
    add("another client locks and unlocks during a pause",
        workload({unaware, waiter(10, percent(150))}), {pause});
    add("successor crashes",
        workload(
            {unaware, waiter(90, percent(150)), client("C", percent(220), long_wait, percent(10))}),
        {pause, on_process(model::Crash{}, "B", {.at = percent(215)})});
  }

  // A server evicts one of the lock's keys and keeps the others. C comes after A's release.
  void add_evictions() {
    constexpr std::size_t kMostKeys = 4;  // A fair lock has three.
    const auto probe = with_workload(scenario, {holder(50)}, {}, percent(25));
    if (!probe) return;
    simulated::SimRun run(*probe);
    run.run(kTrialSeed);

    const std::vector<std::string> keys = run.used_keys();
    for (const std::string& evicted : keys | std::views::take(kMostKeys)) {
      if (history::token_text(evicted) != evicted) continue;  // A file cannot name a binary key.
      add("one key evicted",
          workload({holder(50), waiter(75), client("C", percent(60), {}, percent(10))}),
          on_masters(model::Evict{evicted}, "", held_));
    }
  }

  // Adds trials that cut the master off from its replicas. In all but the first, the master is then
  // replaced while A can still reach it.
  void add_failover() {
    const std::string& master = masters.front();
    const auto replica =
        std::ranges::find(scenario.servers, master, &model::ServerSpec::replica_of);
    if (replica == scenario.servers.end()) return;

    // The replica is cut off after A's warm-up, so it misses A's second acquire.
    const Trigger start = after_warm_up_;
    add("lagging replica",
        workload(
            {warmed_up(client("A", {}, {}, percent(25))), waiter(25, kAfterWarmUp + percent(25))}),
        {{model::Partition{}, master, replica->name, start, kAfterWarmUp + percent(50)}});

    const Ms failover(failover_ms(scenario));
    if (failover == Ms::zero()) {
      add("failover", workload({warmed_up(holder(75)), waiter(25, kAfterWarmUp)}),
          {{model::Partition{}, master, replica->name, start, kAfterWarmUp + ttl},
           on_process(model::Promote{}, replica->name, delayed(start, kAfterWarmUp))});
      return;
    }

    // The time of the failover is unknown, so A holds the lock again and again.
    ClientSpec looping = holder(75);
    const auto rounds = static_cast<int>(std::min<std::int64_t>(failover / percent(75) + 2, 100));
    looping.steps = {{.kind = Step::Kind::repeat, .times = rounds, .steps = looping.steps}};
    const Workload load = workload({warmed_up(looping), waiter(75, kAfterWarmUp)});
    add("failover", load, {split_off({master}, failover + 2 * ttl)});

    // A has talked only to the old master. A acquires again after Sentinel has made that server a
    // replica (up to 18 s after the split), and after A has had time to reconnect.
    const Ms settled =
        failover + Ms(20'000) + std::chrono::ceil<Ms>(Duration(check::reconnect_time(true)));
    Workload returning =
        workload({warmed_up(client("A", settled, long_wait, percent(10))), waiter(10)});
    returning.until_ms += settled.count();
    add("return after a failover", returning, {split_off({master}, failover)});

    // A replica on each side satisfies WAIT and min-replicas-to-write on both.
    if (std::ranges::count(scenario.servers, master, &model::ServerSpec::replica_of) < 2) return;
    add("split with a replica on each side", load,
        {split_off({"A", master, replica->name}, failover + 2 * ttl)});
  }

  // Returns a split between `minority` and B with all other nodes, which begins after the warm-up.
  FaultSpec split_off(const std::vector<std::string>& minority, Duration duration) const {
    std::vector<std::string> others = server_names(scenario);
    others.insert(others.begin(), "B");
    others.insert(others.end(), scenario.sentinels.begin(), scenario.sentinels.end());
    for (const std::string& host : minority) std::erase(others, host);
    return {.effect = model::Partition{.mode = PartitionMode::refuse, .groups = {minority, others}},
            .when = after_warm_up_,
            .duration = duration};
  }

  void add_faults_on_holder() {
    add("long pause of a holder", workload({holder(50), waiter(75)}),
        {on_process(model::Pause{}, "A", held_, percent(130))});
    if (!has_watchdog) return;

    // The watchdog must notice that it cannot reach the key, or that another client now owns it.
    add("long partition of a holder", workload({holder(350), waiter(90)}),
        on_masters(model::Partition{}, "A", held_, percent(300)));
  }

  void add_faults_on_waiter() {
    // B is paused between one of its first commands and A's release.
    const Ms half = std::min(percent(2), Ms(100));  // 2 * half is less than a request timeout.
    const ClientSpec late = client("B", percent(25) - half, long_wait, percent(25));
    for (const std::size_t nth : {1U, 2U}) {
      add("pause around a release", workload({holder(25), late}),
          {on_process(model::Pause{}, "B", at_command("B", nth), 2 * half + Ms(1))});
    }

    // B's first attempt, or its next command, stalls on its connection. It arrives late, when B
    // already holds the lock through a new connection.
    for (const std::size_t nth : {std::size_t{1}, masters.size() + 1}) {
      add("stall that heals during a hold",
          workload({holder(50), waiter(75), client("C", percent(30), {}, percent(10))}),
          on_masters(model::Partition{PartitionMode::stall}, "B", at_command("B", nth), long_wait))
          .complete = [&subject = subject_](PlannedTrial& one) {
        heal_during_hold(subject, one.trial);
      };
    }
  }

  // Adds trials in which A keeps calling during an outage, as a periodic job does, and calls again
  // long afterwards. A library that leaks something with each failure, such as a pooled connection,
  // then fails to recover.
  void add_long_outages() {
    constexpr int kFailures = 10;  // More than the eight connections of Jedis's default pool.
    using enum Step::Kind;
    const ClientSpec turn = client("A", {}, percent(50), percent(10));
    const Duration outage = (kFailures + 1) * ttl;
    std::vector<Step> steps = turn.steps;
    steps.insert(steps.end(),
                 {{.kind = sleep, .duration = kAfterWarmUp},
                  {.kind = repeat, .times = kFailures, .steps = turn.steps},
                  {.kind = sleep, .duration = outage + Duration(check::kLongestRecovery)}});

    // At the end, A keeps trying for longer than the checker allows a lock to be stalled.
    const Duration retry = pause_between_calls(scenario);
    const std::vector<Step> again{
        turn.steps.front(), {release, key}, {.kind = sleep, .duration = retry}};
    const auto tries = 2 + check::longest_stall(ttl.count(), 2 * retry.count()) / retry.count();
    steps.push_back({.kind = repeat,
                     .times = static_cast<int>(std::min<std::int64_t>(tries, 10'000)),
                     .steps = again});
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
    add("clock jumps during a wait", pair,
        {on_process(ClockChange{.step = 2 * long_wait}, "B", {.at = percent(40)})});
  }

  const Subject& subject_;
  const Trigger held_ = at_hit("A", Failpoint::acquired, 1, percent(10));
  const Trigger after_warm_up_ = at_hit("A", Failpoint::released, 1, kAfterWarmUp / 2);
  std::vector<PlannedTrial> trials_;
};

// Returns false if only the file's own clients can be used.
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

std::vector<PlannedTrial> lock_trials(const Subject& subject, const FaultFilter& filter) {
  const bool generates = can_generate_clients(subject.scenario);
  const TrialParts parts(subject);
  std::vector<PlannedTrial> plan = site_trials(subject, parts, generates);
  if (generates) {
    OtherTrials others(subject, parts);
    const auto workloads = others.workloads(), situations = others.situations();
    const auto first_site =
        std::ranges::find_if(plan, [](const PlannedTrial& one) { return !one.site.empty(); });
    plan.insert(first_site, workloads.begin(), workloads.end());
    plan.insert(plan.end(), situations.begin(), situations.end());
    const auto generated = generated_trials(subject, parts, filter);
    plan.insert(plan.end(), generated.begin(), generated.end());
  }
  return plan;
}

}  // namespace

std::vector<PlannedTrial> plan_trials(const Subject& subject, const FaultFilter& filter) {
  auto plan = subject.scenario.application ? application_trials(subject, filter)
                                           : lock_trials(subject, filter);
  std::erase_if(plan,
                [&](const PlannedTrial& one) { return !filter.allows_all(one.trial.faults); });
  return plan;
}

}  // namespace holdfast::search
