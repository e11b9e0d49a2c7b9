#include "scenarios/src/commands/explore/fixed_trials.h"

#include <algorithm>

#include "scenarios/src/worlds/common/lock_claims.h"
#include "scenarios/src/worlds/common/topology.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using model::ClientSpec;
using model::Direction;
using model::FaultSpec;
using model::PartitionMode;
using model::Step;
using model::Trigger;
using Faults = std::vector<FaultSpec>;

// A semaphore needs a client for each permit, and each driver client is a process.
constexpr int kMostPermits = 8;
// The pause after a warm-up acquire, in which a fault on the next acquire begins.
constexpr Ms kAfterWarmUp(400);

// In each trial, A holds the lock, and B and C want it.
class FixedTrials {
 public:
  FixedTrials(const Subject& subject, const FaultFilter& filter)
      : scenario_(subject.scenario),
        filter_(filter),
        key_(subject.workload ? subject.workload->keys.front() : "job"),
        // Only the file's own clients know how to use its resources.
        writes_(!subject.workload && !scenario_.guarded.empty()) {
    if (scenario_.cluster) masters_ = {worlds::server_of(scenario_, subject.stored_key(key_)).name};
  }

  std::vector<Trial> build() {
    add_without_faults();
    add_interruptions();
    add_design_limits();
    add_failover();
    add_faults_on_calls();
    add_slow_acquires();
    add_faults_on_waiters();
    add_callers();
    return std::move(trials_);
  }

 private:
  // -- Clients. Lengths are in percent of the TTL.

  Ms percent(std::int64_t share) const { return Ms(to_ms(ttl_) * share / 100); }

  // Returns a client that takes the lock once, and writes at the end of its work.
  ClientSpec client(const char* name, Ms start, Ms wait, Ms length) const {
    using enum Step::Kind;
    std::vector<Step> steps{
        {.kind = acquire, .target = key_, .wait = wait, .on_failure = Step::OnFailure::skip},
        {.kind = work, .duration = length}};
    if (start > Ms::zero()) steps.insert(steps.begin(), {.kind = sleep, .duration = start});
    if (!worlds::claims_of(scenario_).answers_held) steps.push_back({check_held, key_});
    if (writes_) steps.push_back({write, scenario_.guarded.front().name});
    steps.push_back({release, key_});
    return {.name = name, .steps = steps};
  }
  ClientSpec holder(int work) const { return client("A", {}, long_wait_, percent(work)); }
  ClientSpec waiter(int work, Ms start = {}) const {
    return client("B", start + percent(25), long_wait_, percent(work));
  }

  // Prepends an acquire that opens the client's connections and loads its scripts.
  ClientSpec warmed_up(ClientSpec client) const {
    using enum Step::Kind;
    client.steps.insert(client.steps.begin(),
                        {{.kind = acquire, .target = key_, .wait = 10 * kAfterWarmUp},
                         {release, key_},
                         {.kind = sleep, .duration = kAfterWarmUp}});
    return client;
  }

  // -- Faults

  static Trigger at_hit(const char* client, Failpoint point, std::size_t nth, Ms after = {}) {
    return {.on = {{client, point, nth}}, .after = after};
  }
  Trigger at_command(const char* client, std::size_t nth) const {
    const bool has_attempts = worlds::claims_of(scenario_).records_requests;
    return at_hit(client, has_attempts ? Failpoint::acquire_sent : Failpoint::command_sent, nth);
  }

  static FaultSpec on_process(model::Fault effect, const std::string& name, Trigger when,
                              std::optional<Duration> duration = {}) {
    return {
        .effect = std::move(effect), .target = name, .when = std::move(when), .duration = duration};
  }

  // Applies a fault to every master, or to the link from `client` to every master.
  Faults on_masters(const model::Fault& effect, const std::string& client, const Trigger& when,
                    std::optional<Duration> duration = {}) const {
    const bool on_link = !client.empty() && !std::holds_alternative<model::ErrorReply>(effect);
    Faults faults;
    for (const std::string& master : masters_) {
      faults.push_back(
          {effect, on_link ? client : master, on_link ? master : client, when, duration});
    }
    return faults;
  }

  // Adds a trial unless the filter rejects it. Returns it, or else an unused one.
  Trial& add(std::vector<ClientSpec> clients, Faults faults = {}) {
    // In a semaphore, further clients do as A does and so take the other permits.
    for (int permit = 2; permit <= scenario_.lock.permits; ++permit) {
      ClientSpec copy = clients.front();
      copy.name += std::to_string(permit);
      clients.push_back(std::move(copy));
    }

    const bool is_allowed =
        faults.size() <= filter_.max_faults &&
        std::ranges::all_of(faults, [&](auto& one) { return filter_.allows(one); });
    Trial& trial = is_allowed ? trials_.emplace_back() : rejected_;
    trial = {{std::move(clients), {key_}, 2 * to_ms(ttl_), 5 * long_wait_.count()},
             std::move(faults)};
    return trial;
  }

  void add_with_epilogue(std::vector<ClientSpec> clients, Faults faults = {}) {
    add_epilogue(add(std::move(clients), std::move(faults)).workload, scenario_);
  }

  // -- The trials

  void add_without_faults() {
    const auto at_once = [&](const char* name) {
      return client(name, {}, long_wait_, percent(40));
    };
    add_with_epilogue({at_once("A"), at_once("B"), at_once("C")});

    // The second holder has waited for long, and holds the lock when the first one releases it.
    add({holder(has_watchdog_ ? 350 : 150), waiter(has_watchdog_ ? 150 : 90)});

    // B gives up, and C tries once.
    add({holder(80), client("B", percent(10), percent(20), percent(20)),
         client("C", percent(50), {}, percent(20))});
  }

  // A is stopped just after the first command of a call, which shows a second one that is unsafe.
  void add_interruptions() {
    Trigger releasing = at_hit("A", Failpoint::before_release, 2);
    releasing.after = Duration(1);
    add({warmed_up(holder(25)), waiter(90, kAfterWarmUp)},
        {on_process(model::Pause{}, "A", releasing, percent(110))});

    const std::vector<ClientSpec> pair{holder(50), waiter(75)};
    add(pair, {on_process(model::Pause{}, "A", at_command("A", 1), percent(50))});
    add(pair, {on_process(model::Crash{}, "A", at_command("A", 1))});
  }

  void add_design_limits() {
    const Trigger held = at_hit("A", Failpoint::acquired, 1, percent(10));
    const std::vector<ClientSpec> pair{holder(75), waiter(25)};
    add(pair, {on_process(model::Pause{}, "A", held, percent(150))});
    add(pair, on_masters(model::Restart{}, "", held));
    add(pair, on_masters(model::Flush{}, "", held));
    add(pair, on_masters(model::ClockChange{.step = ttl_}, "", held));
    const model::ClockChange freeze{model::ClockChange::Mode::freeze};
    add(pair, {on_process(freeze, "A", held, percent(150))});
    if (!has_watchdog_) return;

    // The watchdog must notice that its key is gone, is another's, or is out of reach.
    add({holder(300), waiter(250)}, on_masters(model::Flush{}, "", held));
    add({holder(300)}, on_masters(model::Flush{}, "", held));
    add({holder(350), waiter(90)}, on_masters(model::Partition{}, "A", held, percent(300)));
    add({holder(200), waiter(150)}, on_masters(model::Partition{}, "A", held, percent(120)));
  }

  // The master loses its replicas, and is replaced while A can still reach it.
  void add_failover() {
    const std::string& master = masters_.front();
    const auto replica =
        std::ranges::find(scenario_.servers, master, &model::ServerSpec::replica_of);
    if (replica == scenario_.servers.end()) return;

    const Trigger start = at_hit("A", Failpoint::released, 1, kAfterWarmUp / 2);
    const Ms failover(failover_ms(scenario_));
    if (failover == Ms::zero()) {
      add({warmed_up(holder(75)), waiter(25, kAfterWarmUp)},
          {{model::Partition{}, master, replica->name, start, kAfterWarmUp + ttl_},
           on_process(model::Promote{}, replica->name, delayed(start, kAfterWarmUp))});
      return;
    }

    std::vector<std::string> others =
        scenario_.cluster ? server_names(scenario_) : scenario_.sentinels;
    if (!scenario_.cluster) others.push_back(replica->name);
    others.emplace_back("B");
    std::erase(others, master);
    Faults faults;
    for (const std::string& other : others) {
      const bool is_client = other == "B";
      faults.push_back({model::Partition{PartitionMode::refuse}, is_client ? other : master,
                        is_client ? master : other, start, failover + 2 * ttl_});
    }

    // The time of the failover is unknown, so A holds the lock again and again.
    ClientSpec looping = holder(75);
    const auto rounds = static_cast<int>(std::min<std::int64_t>(failover / percent(75) + 2, 100));
    looping.steps = {{.kind = Step::Kind::repeat, .times = rounds, .steps = looping.steps}};
    add({warmed_up(looping), waiter(75, kAfterWarmUp)}, faults);
  }

  // Places a lost reply, an error and a short outage on an acquire, a renewal and a release.
  void add_faults_on_calls() {
    struct Place {
      Trigger when;
      Ms length;
      int work;
    };
    std::vector<Place> places{{before_acquire_, kAfterWarmUp / 2 + percent(33), 50},
                              {at_hit("A", Failpoint::before_release, 2), percent(33), 50}};
    // This covers the first renewal, and leaves time for the next.
    if (has_watchdog_) {
      places.push_back({at_hit("A", Failpoint::acquired, 2, percent(10)), percent(45), 250});
    }

    const model::ErrorReply error{"OOM command not allowed when used memory > 'maxmemory'."};
    for (const auto& [when, length, work] : places) {
      const std::vector<ClientSpec> pair{warmed_up(holder(work)), waiter(50, kAfterWarmUp)};
      add_with_epilogue(pair, on_masters(model::DropReply{.then_reset = true}, "A", when));
      add_with_epilogue(pair, on_masters(error, "A", when, length));
      add_with_epilogue(pair,
                        on_masters(model::Partition{PartitionMode::refuse}, "A", when, length));
    }
  }

  // The reply to an acquire is lost or late, or the clock jumps meanwhile.
  void add_slow_acquires() {
    const model::Partition hold_replies{.direction = Direction::to_client};
    for (const Ms wait : {long_wait_, Ms::zero()}) {
      const std::vector<ClientSpec> pair{warmed_up(client("A", {}, wait, percent(50))),
                                         waiter(90, kAfterWarmUp)};
      for (const int length : {33, 130}) {
        const Ms duration = kAfterWarmUp / 2 + percent(length);
        add_with_epilogue(pair, on_masters(hold_replies, "A", before_acquire_, duration));
      }
    }
    add({holder(150), waiter(25)},
        {on_process(model::ClockChange{.step = -ttl_}, "A", at_command("A", 1))});
    add({holder(75), waiter(25)},
        {on_process(model::ClockChange{.step = 2 * ttl_}, "B", {.at = percent(10)})});
  }

  void add_faults_on_waiters() {
    // B is paused between one of its first commands and A's release.
    const ClientSpec late =
        client("B", percent(25) - std::min(percent(25), Ms(50)), long_wait_, percent(25));
    for (const std::size_t nth : {1U, 2U}) {
      add({holder(25), late}, {on_process(model::Pause{}, "B", at_command("B", nth), Ms(200))});
    }

    // B leaves the queue without a word, and C is behind it.
    const std::vector<ClientSpec> queue{holder(75), waiter(25),
                                        client("C", percent(40), percent(350), percent(25))};
    add(queue, {on_process(model::Crash{}, "B", {.at = percent(50)})});
    if (worlds::can_cancel(scenario_)) {
      add_with_epilogue(queue, {on_process(model::Cancel{}, "B", {.at = percent(50)})});
      add_with_epilogue({holder(50), waiter(25)},
                        {on_process(model::Cancel{}, "A", at_command("A", 1))});
    }

    // B's first attempt, or the command that follows it, is stuck on an old connection.
    const model::Partition stall{PartitionMode::stall};
    for (const std::size_t nth : {std::size_t{1}, masters_.size() + 1}) {
      add({holder(50), waiter(75), client("C", percent(30), {}, percent(10))},
          on_masters(stall, "B", at_command("B", nth), long_wait_))
          .heals_during_hold = "B";
    }
  }

  // B and C are further callers in A's process.
  void add_callers() {
    if (!worlds::can_share_process(scenario_)) return;
    const auto in_a = [](ClientSpec caller) {
      caller.process = "A";
      return caller;
    };
    add({holder(50), in_a(client("B", {}, long_wait_, percent(50)))});

    const ClientSpec trying = in_a(client("C", percent(10), {}, percent(10)));
    add({holder(150), in_a(waiter(has_watchdog_ ? 150 : 90)), trying,
         client("D", percent(120), long_wait_, percent(25))});
  }

  const model::Scenario& scenario_;
  const FaultFilter& filter_;
  const std::string key_;
  const bool writes_;
  const Duration ttl_ = scenario_.lock.options.ttl;
  const bool has_watchdog_ = scenario_.lock.options.watchdog;
  // The timeouts of a library take seconds, whatever the TTL.
  const Ms long_wait_ = percent(400) + Ms(10'000 + failover_ms(scenario_));
  const Trigger before_acquire_ = at_hit("A", Failpoint::released, 1, kAfterWarmUp / 2);
  std::vector<std::string> masters_ = scenario_.lock.nodes;
  std::vector<Trial> trials_;
  Trial rejected_;
};

}  // namespace

std::vector<Trial> fixed_trials(const Subject& subject, const FaultFilter& filter) {
  // Below this TTL, a tenth of it is no longer a whole number of milliseconds.
  const bool is_too_short = subject.scenario.lock.options.ttl < Ms(10);
  const bool mixes_locks = std::ranges::any_of(
      subject.scenario.clients, [](const ClientSpec& client) { return client.driver.has_value(); });
  if (mixes_locks || is_too_short || subject.scenario.lock.permits > kMostPermits) return {};
  return FixedTrials(subject, filter).build();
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
