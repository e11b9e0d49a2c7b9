#include "scenarios/src/replay/redundant_faults.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "reports/check/record/effects.h"
#include "reports/diagnose/diagnose.h"
#include "reports/explain/explain.h"
#include "scenarios/src/model/trigger.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {

using check::Finding;
using model::FaultSpec;
using model::Scenario;
using report::Redundancy;

namespace {

bool is_same_step(const model::Step& one, const model::Step& other) {
  return one.kind == other.kind && one.target == other.target && one.keys == other.keys &&
         one.duration == other.duration && one.ttl == other.ttl && one.times == other.times &&
         std::ranges::equal(one.steps, other.steps, is_same_step);
}

// Returns true if two clients run the same steps and are therefore interchangeable.
bool are_interchangeable(const Scenario& scenario, history::ActorId one, history::ActorId other) {
  if (one == other) return true;
  const auto& clients = scenario.clients;  // Indexed by actor id - 1.
  if (one == 0 || other == 0 || std::max(one, other) > clients.size()) return false;
  return std::ranges::equal(clients[one - 1U].steps, clients[other - 1U].steps, is_same_step);
}

// Returns true if two findings describe the same violation. They must involve the same acquire
// calls, or else interchangeable clients at about the same time: within the longest retry delay,
// and at most a second.
bool is_same_violation(const Scenario& scenario, const Finding& one, const Finding& other) {
  if (scenario.application) return true;  // Any change reassigns jobs among the copies.
  const history::Nanos poll = std::min(check::kSecond, scenario.lock.options.retry.count() * 3 / 2);
  const bool same_actors =
      one.first_actor == other.first_actor && one.second_actor == other.second_actor;
  const bool same_acquires =
      same_actors && one.first_grant == other.first_grant && one.second_grant == other.second_grant;
  const bool same_time = std::abs(one.overlap.begin - other.overlap.begin) <= poll &&
                         are_interchangeable(scenario, one.first_actor, other.first_actor) &&
                         are_interchangeable(scenario, one.second_actor, other.second_actor);
  return (same_acquires || same_time) && one.resource == other.resource && one.node == other.node &&
         one.leases_overlap == other.leases_overlap;
}

// Removes the initial offset or drift that `clock` records. Ids count from 1 in file order.
void correct_clock(Scenario& scenario, const history::Event& clock) {
  const auto correct = [&clock](Duration& offset, std::int64_t& ppm) {
    if (clock.is(history::Kind::clock_stepped)) offset = {};
    if (clock.is(history::Kind::clock_rate)) ppm = 0;
  };

  if (clock.actor != 0) {
    const std::string process = process_of(scenario, scenario.clients[clock.actor - 1U].name);
    auto& client = *std::ranges::find(scenario.clients, process, &model::ClientSpec::name);
    return correct(client.wall_offset, client.clock_ppm);
  }
  model::ServerSpec& server = scenario.servers[clock.node - 1U];
  correct(server.clock_offset, server.clock_ppm);
}

// Removes ranges of suspects, latest first, and bisects a range if the violation depends on it.
// Finding k causes among n suspects takes O(k log n) replays.
class CauseSearch {
 public:
  CauseSearch(const Scenario& scenario, const report::ViolationRun& run, check::Check check)
      : scenario_(scenario),
        run_(run),
        violation_(diagnose(record_, report::worst_finding(run.check_result, check))),
        replays_left_(
            std::clamp<std::uint64_t>(kReplayEvents / (run.history.kernel_events + 1), 4, 200)) {
    for (const auto clock : report::initial_clocks(record_)) {
      suspects_.push_back({.clocks = {clock}});
    }
    group_faults();
  }

  report::RedundantFaults result() {
    if (!remove(suspects_)) return std::nullopt;
    return redundant_;
  }

 private:
  static constexpr std::uint64_t kReplayEvents = 10'000'000;  // Kernel events for all replays.

  // Makes a suspect of each group of faults that have the same kind and trigger. Faults that first
  // fired after the violation began go to `later_` instead.
  void group_faults() {
    std::map<std::pair<std::size_t, std::string>, std::size_t> by_trigger;
    std::map<std::string, std::size_t> last_crash;
    std::set<std::uint32_t> seen;
    for (const history::Event& event : run_.history.events) {
      if (!event.is(history::Kind::fault_fired)) continue;
      const auto number = static_cast<std::uint32_t>(event.fault_number());
      HOLDFAST_CHECK(number >= 1 && number <= scenario_.faults.size());
      if (!seen.insert(number).second) continue;
      if (event.at > violation_.overlap.begin) {
        later_.push_back(number - 1);
        continue;
      }

      const FaultSpec& fault = scenario_.faults[number - 1];
      const std::pair trigger(fault.effect.index(), describe_trigger(fault.when, ""));
      // Group a restart with the preceding crash. On its own it would kill a running server.
      const std::size_t group =
          fault.is<model::Restart>() && last_crash.contains(fault.target)
              ? last_crash[fault.target]
              : by_trigger.try_emplace(trigger, suspects_.size()).first->second;
      if (group == suspects_.size()) suspects_.emplace_back();
      suspects_[group].faults.push_back(number);
      if (fault.is<model::Crash>()) last_crash[fault.target] = group;
    }
  }

  // Adds the suspects of `range` that the violation does not need to `redundant_`. Returns false if
  // the replays ran out.
  bool remove(std::span<const Redundancy> range) {
    if (range.empty()) return true;
    if (replays_left_ == 0) return false;
    --replays_left_;

    // Replay without the whole range, and without what is already known to be redundant.
    Redundancy without = redundant_;
    for (const Redundancy& one : range) {
      without.faults.insert(without.faults.end(), one.faults.begin(), one.faults.end());
      without.clocks.insert(without.clocks.end(), one.clocks.begin(), one.clocks.end());
    }
    std::ranges::sort(without.faults);
    std::ranges::sort(without.clocks);
    if (!removes_reason_for_promotion(without.faults) && persists_without(without)) {
      redundant_ = std::move(without);
      return true;
    }

    // The violation needs something in the range. A single suspect is then a cause.
    const std::size_t half = range.size() / 2;
    return half == 0 || (remove(range.subspan(half)) && remove(range.first(half)));
  }

  // Returns true if a replay without these faults and clock errors has the same violation.
  bool persists_without(const Redundancy& removed) const {
    Scenario variant = scenario_;
    for (const std::uint32_t clock : removed.clocks) correct_clock(variant, record_.event(clock));
    std::vector<std::size_t> omitted = later_;
    for (const std::uint32_t number : removed.faults) omitted.push_back(number - 1);

    simulated::SimRun run(variant);
    const check::CheckResult& result = run.run(run_.history.setup.seed, omitted);

    // The report also tells what else went wrong between the same two acquires at that moment.
    const auto is_companion = [&](const Finding& one) {
      return one.second_grant != 0 && one.overlap.begin <= violation_.overlap.begin &&
             std::minmax(one.first_grant, one.second_grant) ==
                 std::minmax(violation_.first_grant, violation_.second_grant);
    };
    const auto has_vanished = [&](check::Check other) {
      return result[other].findings.empty() &&
             std::ranges::any_of(run_.check_result[other].findings, is_companion);
    };
    if (std::ranges::any_of(check::kBySeverity, has_vanished)) return false;

    return std::ranges::any_of(result[violation_.check].findings, [&](const Finding& one) {
      return is_same_violation(scenario_, one, violation_) &&
             violation_.persists_as(diagnose(report::Record(run.history()), one));
    });
  }

  // Returns true if a removed fault stops a master whose replica is still promoted.
  bool removes_reason_for_promotion(const std::vector<std::uint32_t>& removed) const {
    std::set<std::string> masters;
    for (std::uint32_t i = 0; i < scenario_.faults.size(); ++i) {
      const FaultSpec& fault = scenario_.faults[i];
      if (!fault.is<model::Promote>() || std::ranges::binary_search(removed, i + 1)) continue;
      masters.insert(first_master(scenario_, fault.target));
    }

    return std::ranges::any_of(removed, [&](std::uint32_t number) {
      const FaultSpec& fault = scenario_.faults[number - 1];
      return fault.is<model::Crash, model::Pause>() && masters.contains(fault.target);
    });
  }

  const Scenario& scenario_;
  const report::ViolationRun& run_;
  const report::Record record_{run_.history};
  const Finding violation_;
  std::uint64_t replays_left_;
  std::vector<Redundancy> suspects_;  // In chronological order. Each is removed as a whole.
  // The indices of the faults that first fired after the violation.
  std::vector<std::size_t> later_;
  Redundancy redundant_;
};

}  // namespace

report::RedundantFaults redundant_faults(const Scenario& scenario, const report::ViolationRun& run,
                                         check::Check check) {
  if (run.check_result[check].findings.empty()) return std::nullopt;
  return CauseSearch(scenario, run, check).result();
}

}  // namespace holdfast::replay
