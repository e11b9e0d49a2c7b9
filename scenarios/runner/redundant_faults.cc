#include "scenarios/runner/redundant_faults.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "reports/explain/explain.h"
#include "scenarios/runner/sim_run.h"

namespace holdfast::runner {

using check::Witness;
using scenario::FaultSpec;
using scenario::Scenario;

namespace {

bool same_steps(const std::vector<scenario::Step>& some,
                const std::vector<scenario::Step>& others) {
  return std::equal(some.begin(), some.end(), others.begin(), others.end(),
                    [](const scenario::Step& one, const scenario::Step& other) {
                      return one.kind == other.kind && one.target == other.target &&
                             one.keys == other.keys && one.duration == other.duration &&
                             one.ttl == other.ttl && one.times == other.times &&
                             same_steps(one.steps, other.steps);
                    });
}

// Returns true if two clients run the same steps and are therefore interchangeable.
bool are_interchangeable(const Scenario& scenario, history::ActorId one, history::ActorId other) {
  if (one == other) return true;
  const auto& clients = scenario.clients;  // Indexed by actor id - 1.
  if (one == 0 || other == 0 || std::max(one, other) > clients.size()) return false;
  return same_steps(clients[one - 1U].steps, clients[other - 1U].steps);
}

// Returns true if two witnesses describe the same violation. They must involve the same acquire
// calls, or interchangeable clients within one retry interval.
bool is_same_violation(const Scenario& scenario, const Witness& one, const Witness& other,
                       history::Nanos poll) {
  const bool same_actors =
      one.first_actor == other.first_actor && one.second_actor == other.second_actor;
  const bool same_acquires =
      same_actors && one.first_grant == other.first_grant && one.second_grant == other.second_grant;
  const bool same_time = std::abs(one.overlap.begin - other.overlap.begin) <= poll &&
                         are_interchangeable(scenario, one.first_actor, other.first_actor) &&
                         are_interchangeable(scenario, one.second_actor, other.second_actor);
  return (same_acquires || same_time) && one.resource == other.resource && one.node == other.node &&
         one.blame == other.blame;
}

bool contains(const std::vector<std::size_t>& faults, std::size_t fault) {
  return std::find(faults.begin(), faults.end(), fault) != faults.end();
}

struct InjectedFaults {
  std::vector<std::vector<std::size_t>> before;  // Groups of faults, in injection order.
  std::vector<std::size_t> after;
};
InjectedFaults injected_faults(const Scenario& scenario, const history::History& history,
                               history::Nanos violation) {
  InjectedFaults all;
  auto& groups = all.before;
  for (const history::Event& event : history.events) {
    if (event.kind != history::Kind::fault_fired) continue;
    const auto index = static_cast<std::size_t>(event.fault_number() - 1);
    if (event.at > violation) {
      all.after.push_back(index);
      continue;
    }
    const FaultSpec& fault = scenario.faults[index];
    const auto group = std::find_if(groups.begin(), groups.end(), [&](const auto& one) {
      const FaultSpec& first = scenario.faults[one.front()];
      if (first.same_kind(fault) && first.when == fault.when) return true;
      // Group a restart with the preceding crash. On its own it would kill a running server.
      return fault.is<scenario::Restart>() &&
             std::any_of(one.begin(), one.end(), [&](std::size_t earlier) {
               const FaultSpec& crash = scenario.faults[earlier];
               return crash.is<scenario::Crash>() && crash.target == fault.target;
             });
    });
    if (group == groups.end()) {
      groups.push_back({index});
    } else if (!contains(*group, index)) {
      group->push_back(index);
    }
  }
  return all;
}

// Returns true if a fault in `group` stopped a master whose replica is promoted by a required
// fault.
bool precedes_promotion(const Scenario& scenario, const std::vector<std::size_t>& group,
                        const std::vector<std::size_t>& redundant) {
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const FaultSpec& promotion = scenario.faults[i];
    if (!promotion.is<scenario::Promote>() || contains(redundant, i)) continue;
    const std::string& master = first_master(scenario, promotion.target);
    if (std::any_of(group.begin(), group.end(), [&](std::size_t index) {
          const FaultSpec& fault = scenario.faults[index];
          const bool stops = fault.is<scenario::Crash>() || fault.is<scenario::Pause>();
          return stops && fault.target == master;
        })) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::vector<std::uint32_t> redundant_faults(const Scenario& scenario,
                                            const report::ViolationRun& run,
                                            check::Invariant invariant) {
  if (run.check_result[invariant].witnesses.empty()) return {};
  const Witness& violation = report::primary_witness(run.check_result, invariant);
  constexpr history::Nanos kMaxRetryInterval = 1'000'000'000;
  history::Nanos poll = kMaxRetryInterval;
  for (const auto& lock : run.history.setup.locks) poll = std::min(poll, lock.poll);
  SimRun replay(scenario);
  std::vector<std::size_t> redundant;
  const InjectedFaults faults = injected_faults(scenario, run.history, violation.overlap.begin);
  for (auto group = faults.before.rbegin(); group != faults.before.rend(); ++group) {
    if (precedes_promotion(scenario, *group, redundant)) continue;
    std::vector<std::size_t> without = redundant;
    without.insert(without.end(), group->begin(), group->end());
    const std::size_t candidates = without.size();
    without.insert(without.end(), faults.after.begin(), faults.after.end());
    const auto& witnesses = replay.run(run.seed, without)[invariant].witnesses;
    if (std::any_of(witnesses.begin(), witnesses.end(), [&](const Witness& one) {
          return is_same_violation(scenario, one, violation, poll);
        })) {
      without.resize(candidates);
      redundant = std::move(without);
    }
  }
  std::vector<std::uint32_t> numbers;
  numbers.reserve(redundant.size());
  for (const std::size_t fault : redundant)
    numbers.push_back(static_cast<std::uint32_t>(fault + 1));
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

}  // namespace holdfast::runner
