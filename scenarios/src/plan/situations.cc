#include "scenarios/src/plan/situations.h"

#include <algorithm>
#include <array>

#include "reports/check/thresholds.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/plan/incidents.h"

namespace holdfast::plan {
namespace {

using model::ClientSpec;
using model::Direction;
using model::FaultSpec;
using model::PartitionMode;
using model::Step;
using model::Trigger;

// Simulates the trial, and lets its faults end shortly after B has got the lock despite them. The
// third client calls just after that.
void heal_during_hold(const Subject& subject, Trial& trial) {
  const auto seen = probe(subject.scenario_of(trial));
  if (!seen) return;
  const history::History& history = seen->history();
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

class Situations : TrialParts {
 public:
  Situations(const Subject& subject, const TrialParts& parts)
      : TrialParts(parts), subject_(subject) {}

  std::vector<PlannedTrial> workloads() {
    add_long_work();
    add_abandoned_work();
    add_lasting_conditions();
    return std::exchange(trials_, {});
  }

  std::vector<PlannedTrial> situations() {
    add_failovers();
    add_faults_on_holder();
    add_abandoned_attempts();
    add_restarts();
    add_former_holders();
    add_evictions();
    add_faults_on_waiter();
    add_long_outages();
    add_wrong_clocks();
    add_crash_of_all_holders();
    add_outage_at_start();
    return std::exchange(trials_, {});
  }

 private:
  PlannedTrial& add(std::string name, Workload load, Faults faults = {}) {
    trials_.push_back({"", "", std::move(name), {std::move(load), std::move(faults)}});
    return trials_.back();
  }

  // Repeats the last trial with two more seeds, for a result that is a matter of luck.
  void add_other_seeds() {
    for (int i = 0; i < 2; ++i) ++trials_.emplace_back(PlannedTrial(trials_.back())).trial.seed;
  }

  // Like workload(), but a semaphore gets a copy of B for each further permit. They fill the
  // permits of the holders that no fault hits.
  Workload contended(Clients clients) const {
    for (int permit = 2; permit <= scenario.lock.permits; ++permit) {
      ClientSpec copy = clients.at(1);
      copy.name += std::to_string(permit);
      clients.push_back(std::move(copy));
    }
    return workload(std::move(clients));
  }

  // Like add(), but the faults end shortly after B has got the lock, and C calls just after that.
  void add_healing(std::string name, const ClientSpec& holder, Faults faults) {
    const Workload load =
        contended({holder, waiter(75), client("C", percent(30), {}, percent(10))});
    add(std::move(name), load, std::move(faults)).complete =
        [&subject = subject_](PlannedTrial& one) { heal_during_hold(subject, one.trial); };
  }

  // Returns A's turn, in which it works for `length` if the lock has a watchdog. Without one, A
  // works for as long as its lease allows.
  ClientSpec holder_for(Duration length, Ms wait) const {
    return client("A", {}, wait, has_watchdog ? length : percent(90));
  }

  // Returns `turn` directly after a short one. A server that loses its latest writes then loses two
  // fencing tokens, and so issues one that the resource knows to be old.
  ClientSpec after_short_turn(const ClientSpec& turn) const {
    const Ms wait = std::chrono::floor<Ms>(*turn.steps.front().wait);
    return followed_by(client("A", {}, wait, Ms(1)), turn);
  }

  Trigger at_command(const char* name, std::size_t nth) const {
    return at_hit(name, claims.records_requests ? Failpoint::acquire_sent : Failpoint::command_sent,
                  nth);
  }

  // Adds a trial in which A works beyond the TTL. B gets the lock after a long wait, and holds it
  // when A releases. This exposes the bugs that need no fault, also those of a long call.
  void add_long_work() {
    add("work beyond the TTL",
        workload({holder(has_watchdog ? 350 : 150), waiter(has_watchdog ? 150 : 90)}))
        .trial.workload.makes_every_poll = true;
  }

  // Adds trials in which A's protected code throws, or its request is cancelled. A newcomer then
  // tries once to get the lock, as soon as A's release must have taken effect. A waiter shows
  // whether a cancellation ends the lock before that release.
  void add_abandoned_work() {
    if (!scenario.lock.driver()) return;
    const Ms later =
        percent(10) + std::chrono::ceil<Ms>(Duration(check::kBackgroundGrace + check::kTransit));
    Clients turns{holder(10), poller("N", later, percent(10), 1)};
    if (worlds::can_cancel(scenario)) {
      const Faults cancel{
          on_process(model::Cancel{}, "A", at_hit("A", Failpoint::acquired, 1, percent(5)))};
      add("holder is cancelled", workload(turns), cancel);
      add("holder is cancelled", contended({holder_for(percent(150), long_wait), waiter(25)}),
          cancel);
    }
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

  // Adds a trial in which every holder of a semaphore crashes while B keeps trying. If only some
  // permits never returned, B would still get one of the others.
  void add_crash_of_all_holders() {
    if (scenario.lock.permits == 1) return;
    Faults crashes;
    for (int permit = 1; permit <= scenario.lock.permits; ++permit) {
      const std::string name = permit == 1 ? "A" : "A" + std::to_string(permit);
      crashes.push_back(on_process(model::Crash{}, name,
                                   at_hit(name.c_str(), Failpoint::acquired, 1, percent(10))));
    }
    add("all holders crash", workload({holder(50), waiter(25)}), crashes);
  }

  // A server evicts one of the lock's keys and keeps the others. C comes after A's release.
  void add_evictions() {
    const auto seen = probe(with_workload(scenario, {holder(50)}, {}, percent(25)));
    if (!seen) return;

    for (const Faults& eviction : incidents_.evictions(seen->run.used_keys(), held_)) {
      add("one key evicted",
          workload({holder(50), waiter(75), client("C", percent(60), {}, percent(10))}), eviction);
    }
  }

  // Adds trials in which the lock's servers lose touch with each other.
  void add_failovers() {
    if (masters.size() > 1) {
      Hosts minority{"A"};
      minority.insert(minority.end(), masters.end() - (std::ssize(masters) - 1) / 2, masters.end());
      add("split between the masters", workload({holder_for(percent(350), long_wait), waiter(75)}),
          {split_off(minority, held_, 3 * ttl)});
    }
    if (incidents_.replicas.empty()) return;

    // The replica is cut off after A's warm-up, so it misses A's second acquire.
    add("lagging replica",
        workload(
            {warmed_up(client("A", {}, {}, percent(25))), waiter(25, kAfterWarmUp + percent(25))}),
        incidents_.lag({incidents_.replicas.front()},
                       {after_warm_up_, kAfterWarmUp + percent(50)}));

    if (incidents_.is_automatic) {
      add_automatic_failovers();
    } else {
      add_manual_failovers();
      add_moving_name();
    }
  }

  // Adds a trial whose faults make a replica take over, and end within outage_.
  // The callers are done by then, and the epilogue begins after the servers have recovered.
  void add_failover(const std::string& name, const ClientSpec& holder, const Faults& faults) {
    const ClientSpec rival = client("B", kAfterWarmUp + percent(25), takeover_, percent(75));
    const Workload load = workload({holder, rival}, outage_);

    add(name, load, faults);
    // The length of an election is luck, and a split vote can postpone it by minutes.
    if (failover_ms(scenario) > 0) add_other_seeds();
  }

  // Returns A's turns on a master whose replicas are cut off. A lock that waits for the replicas
  // refuses them.
  ClientSpec unreplicated_turns() const {
    return warmed_up(after_short_turn(holder_for(takeover_, percent(25))));
  }

  // Adds trials in which an operator promotes the first replica.
  void add_manual_failovers() {
    const Promotion promotion{incidents_.replicas.front()};
    const Duration length = takeover_ + ttl;
    const Timing lagging{after_warm_up_, kAfterWarmUp + length}, lost{unreplicated_, length};
    add_failover("lost replication", unreplicated_turns(),
                 joined(incidents_.lag(incidents_.replicas, lagging),
                        incidents_.dead_master(lost, promotion, {})));

    add_failover("failover", unreplicated_turns(),
                 joined(incidents_.lag({promotion.replica}, lagging),
                        incidents_.second_master(lost, promotion)));
    add_failover("split during a hold", holder_for(takeover_, long_wait),
                 incidents_.split_brain({{"A", incidents_.master}, {"B"}}, {held_, length},
                                        {promotion.replica, Ms(1)}));
  }

  // Adds trials in which a replica with all writes is promoted, and gets the master's host name.
  void add_moving_name() {
    const Promotion promotion{.replica = incidents_.replicas.front(), .moves_name = true};
    const auto add_trials = [&](const std::string& phase, const ClientSpec& holder,
                                const Trigger& when) {
      add_failover("name leaves a dead master " + phase, holder,
                   incidents_.dead_master({when}, promotion, {}));

      // B starts anew before its first call, so that only A stays connected to the old master.
      const model::Crash new_process{.restart_after = 2 * kNameMovesAfter};
      add_failover("name leaves a writable master " + phase, holder,
                   joined(incidents_.second_master({when}, promotion),
                          {on_process(new_process, "B", when)}));

      add_failover("name leaves a demoted master " + phase, holder,
                   incidents_.planned_failover(when, promotion));
    };

    const Ms replicated =
        std::min(percent(5), Ms(100));  // A write has reached the replica by then.
    add_trials("during a hold", holder_for(takeover_, long_wait), held_);
    add_trials("between holds", warmed_up(holder_for(takeover_, percent(25))),
               at_hit("A", Failpoint::released, 1, replicated));
  }

  // Adds trials in which Sentinel or Redis Cluster replaces the master.
  void add_automatic_failovers() {
    const std::string& master = incidents_.master;
    const Hosts& replicas = incidents_.replicas;
    const Ms failover(failover_ms(scenario));

    // A lock can make mistakes in a failover only if there is one, so all Sentinels survive.
    add_failover("lost replication", unreplicated_turns(),
                 joined(incidents_.lag(replicas, {after_warm_up_, outage_}),
                        incidents_.dead_master({unreplicated_, outage_}, {}, {})));

    // The time of the failover is unknown, so A holds the lock again and again.
    const auto rounds = static_cast<int>(std::min<std::int64_t>(failover / percent(75) + 2, 100));
    const auto looping = [&](Ms wait) {
      ClientSpec turn = client("A", {}, wait, percent(75));
      turn.steps = {{.kind = Step::Kind::repeat, .times = rounds, .steps = turn.steps}};
      return warmed_up(turn);
    };
    add_failover("split between holds", looping(percent(25)),
                 {split_off({"A", master}, after_warm_up_, outage_)});

    // The replicas have A's key, but none of its renewals.
    if (has_watchdog) {
      add_failover("split during a hold", holder_for(takeover_, long_wait),
                   {split_off({"A", master}, held_, outage_)});
    }

    // A replica on each side satisfies WAIT and min-replicas-to-write on the old master.
    if (replicas.size() > 1) {
      add_failover("split with a replica on each side", looping(percent(25)),
                   {split_off({"A", master, replicas.front()}, after_warm_up_, outage_)});
    }

    // These callers wait through the servers' recovery.
    add("failover", workload({looping(long_wait), waiter(75, kAfterWarmUp)}),
        {split_off({master}, after_warm_up_, failover + 2 * ttl)});

    // A has talked only to the old master. A acquires again after Sentinel has made that server a
    // replica (up to 18 s after the split), and after A has had time to reconnect.
    const Ms settled =
        failover + Ms(20'000) + std::chrono::ceil<Ms>(Duration(check::reconnect_time(true)));
    Workload returning =
        workload({warmed_up(client("A", settled, long_wait, percent(10))), waiter(10)});
    returning.until_ms += settled.count();
    add("return after a failover", returning, {split_off({master}, after_warm_up_, failover)});
  }

  // Returns a split between `minority` and B with all other nodes.
  FaultSpec split_off(const Hosts& minority, const Trigger& when, Duration duration) const {
    return incidents_.split({minority, {"B"}}, {when, duration});
  }

  // Adds the worst case of each fault on a holder. The faults at sites reach these only by luck.
  void add_faults_on_holder() {
    add("short pause of a holder", contended({holder_for(percent(150), long_wait), waiter(75)}),
        {on_process(model::Pause{}, "A", held_, percent(50))});
    add("long pause of a holder", contended({holder(50), waiter(75)}),
        {on_process(model::Pause{}, "A", held_, percent(130))});

    // A has just checked its lease, so only the resource can stop its write. That write comes
    // between B's read and B's write.
    if (resource != nullptr) {
      add_healing(
          "pause before a write", holder(10),
          {on_process(model::Pause{}, "A", at_hit("A", Failpoint::before_write, 1), percent(400))});
    }

    // A watchdog must notice that it cannot reach the key, or that another client now owns it.
    const Workload load = contended({holder(has_watchdog ? 350 : 50), waiter(90)});
    const auto on_link = [&](const model::Partition& partition) {
      return on_masters(partition, "A", held_, percent(300));
    };
    add("long partition of a holder", load, on_link({PartitionMode::buffer}));
    if (!has_watchdog) return;
    add("late replies to a holder", load, on_link({PartitionMode::buffer, Direction::to_client}));
    add("late requests of a holder", load, on_link({PartitionMode::stall}));
  }

  // Adds trials in which an attempt succeeds after A may have given up on it. Its key then keeps B
  // out, unless the lock cleans up.
  void add_abandoned_attempts() {
    const Duration stall = kAfterWarmUp / 2 + percent(130);
    const ClientSpec latecomer = waiter(90, kAfterWarmUp + percent(110));
    add("late request for a free lock", contended({warmed_up(holder(10)), latecomer}),
        on_masters(model::Partition{PartitionMode::stall}, "A", after_warm_up_, stall));

    // When A resumes, the seed decides whether it sees the reply or its timeout first. A driver's
    // own event loop decides that instead, and the faults at its sites cover it.
    if (!claims.records_requests) return;
    add("pause before a grant's reply",
        contended({warmed_up(holder(25)), waiter(90, kAfterWarmUp)}),
        {on_process(model::Pause{}, "A", at_command("A", 2), percent(50))});
    add_other_seeds();
  }

  // Adds trials in which the masters restart right after a grant, which no periodic fsync can have
  // saved.
  void add_restarts() {
    const auto add_both = [this](const Clients& clients, std::size_t grant) {
      const Trigger granted = at_hit("A", Failpoint::acquired, grant);
      add("restart during a hold", workload(clients), incidents_.restart(Stop::kill, granted));
      add("power loss during a hold", workload(clients),
          incidents_.restart(Stop::power_loss, granted));
    };

    // A holder that finished before the servers grant locks again would hide its loss.
    add_both({holder_for(2 * ttl + kResync, long_wait), waiter(25)}, 1);

    // A's second turn waits for as long as the servers need to recover.
    const ClientSpec two_turns = after_short_turn(holder(10));
    add_both({two_turns, waiter(25)}, 1);

    // B gets the first fencing token after the restart, because no failed attempt has used one.
    if (resource != nullptr && resource->fencing) {
      add_both({two_turns, waiter(25, kResync + percent(200))}, 2);
    }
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
      add_healing(
          "stall that heals during a hold", holder(50),
          on_masters(model::Partition{PartitionMode::stall}, "B", at_command("B", nth), long_wait));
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

  // Adds a trial in which B's process starts while the servers refuse it. Its code may then go on
  // without them, or never recover. Such a start is repeated in each run, which can take seconds.
  void add_outage_at_start() {
    if (!scenario.lock.driver()) return;
    add("outage at the start", contended({holder(90), waiter(25)}),
        on_masters(model::Partition{PartitionMode::refuse}, "B", {.at = Ms()}, percent(50)));
  }

  void add_wrong_clocks() {
    using model::ClockChange;

    // A's key expires after two thirds of its TTL, unless a watchdog renews it before that.
    const ClockChange fast{.mode = ClockChange::Mode::drift, .rate_ppm = 500'000};
    add("server clock runs fast",
        workload({holder_for(percent(200), long_wait),
                  client("B", percent(75), long_wait, percent(25))}),
        on_masters(fast, "", {.at = Ms()}));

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
  const Incidents incidents_{*this};
  const Trigger held_ = at_hit("A", Failpoint::acquired, 1, percent(10));
  const Trigger after_warm_up_ = at_hit("A", Failpoint::released, 1, kAfterWarmUp / 2);
  // When A has the lock again after its warm-up.
  const Trigger unreplicated_ = delayed(after_warm_up_, kAfterWarmUp / 2 + percent(10));
  // The time in which a replica takes over, and A's key expires there. A cluster needs up to two
  // timeouts to agree on a failure.
  const Ms takeover_ = Ms(2 * failover_ms(scenario)) + percent(200);
  const Duration outage_ = takeover_ + 2 * ttl + kAfterWarmUp;
  std::vector<PlannedTrial> trials_;
};

}  // namespace

std::vector<PlannedTrial> workload_trials(const Subject& subject, const TrialParts& parts) {
  return Situations(subject, parts).workloads();
}

std::vector<PlannedTrial> situation_trials(const Subject& subject, const TrialParts& parts) {
  return Situations(subject, parts).situations();
}

}  // namespace holdfast::plan
