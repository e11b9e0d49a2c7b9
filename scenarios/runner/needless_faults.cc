#include "scenarios/runner/needless_faults.h"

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

bool do_the_same(const std::vector<scenario::Step>& some,
                 const std::vector<scenario::Step>& others) {
  return std::equal(some.begin(), some.end(), others.begin(), others.end(),
                    [](const scenario::Step& one, const scenario::Step& other) {
                      return one.kind == other.kind && one.target == other.target &&
                             one.keys == other.keys && one.duration == other.duration &&
                             one.ttl == other.ttl && one.times == other.times &&
                             do_the_same(one.steps, other.steps);
                    });
}

// Clients that take turns at the same work: whose it is says nothing of a fault.
bool are_alike(const Scenario& scenario, history::ActorId one, history::ActorId other) {
  if (one == other) return true;
  const auto& clients = scenario.clients;  // in the order of their numbers, from 1 on
  if (one == 0 || other == 0 || std::max(one, other) > clients.size()) return false;
  return do_the_same(clients[one - 1U].steps, clients[other - 1U].steps);
}

// Whether the same clients, or others like them, come into conflict by the same party's fault: by
// the same acquires, or at the same time but for a try.
bool is_same_violation(const Scenario& scenario, const Witness& one, const Witness& other,
                       history::Nanos poll) {
  const bool same_actors =
      one.first_actor == other.first_actor && one.second_actor == other.second_actor;
  const bool same_acquires =
      same_actors && one.first_grant == other.first_grant && one.second_grant == other.second_grant;
  const bool same_time = std::abs(one.overlap.begin - other.overlap.begin) <= poll &&
                         are_alike(scenario, one.first_actor, other.first_actor) &&
                         are_alike(scenario, one.second_actor, other.second_actor);
  return (same_acquires || same_time) && one.resource == other.resource && one.node == other.node &&
         one.blame == other.blame;
}

bool contains(const std::vector<std::size_t>& faults, std::size_t fault) {
  return std::find(faults.begin(), faults.end(), fault) != faults.end();
}

struct Struck {
  std::vector<std::vector<std::size_t>> before;  // in order; those that go together as one
  std::vector<std::size_t> after;
};
Struck struck(const Scenario& scenario, const history::History& history, history::Nanos violation) {
  Struck all;
  auto& groups = all.before;
  for (const history::Event& event : history.events) {
    if (event.kind != history::Kind::fault_fired) continue;
    const auto index = static_cast<std::size_t>(event.a - 1);
    if (event.at > violation) {
      all.after.push_back(index);
      continue;
    }
    const FaultSpec& fault = scenario.faults[index];
    const auto group = std::find_if(groups.begin(), groups.end(), [&](const auto& one) {
      const FaultSpec& first = scenario.faults[one.front()];
      if (first.kind == fault.kind && first.when == fault.when) return true;
      // Alone it would stop a server that runs: it belongs to the crash before it.
      return fault.kind == FaultSpec::Kind::restart &&
             std::any_of(one.begin(), one.end(), [&](std::size_t earlier) {
               const FaultSpec& crash = scenario.faults[earlier];
               return crash.kind == FaultSpec::Kind::crash && crash.target == fault.target;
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

// Whether one of them stopped a master in whose place a replica was promoted, by a fault that is
// not among the needless ones.
bool made_way(const Scenario& scenario, const std::vector<std::size_t>& group,
              const std::vector<std::size_t>& needless) {
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const FaultSpec& promotion = scenario.faults[i];
    if (promotion.kind != FaultSpec::Kind::promote || contains(needless, i)) continue;
    const std::string& master = first_master(scenario, promotion.target);
    if (std::any_of(group.begin(), group.end(), [&](std::size_t index) {
          const FaultSpec& fault = scenario.faults[index];
          const bool stops =
              fault.kind == FaultSpec::Kind::crash || fault.kind == FaultSpec::Kind::pause;
          return stops && fault.target == master;
        })) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::vector<std::uint32_t> needless_faults(const Scenario& scenario,
                                           const report::ViolationRun& run,
                                           check::Invariant invariant) {
  if (run.judgement[invariant].witnesses.empty()) return {};
  const Witness& violation = report::telling(run.judgement, invariant);
  constexpr history::Nanos kLongestTry = 1'000'000'000;
  history::Nanos poll = kLongestTry;
  for (const auto& lock : run.history.setup.locks) poll = std::min(poll, lock.poll);
  SimRun again(scenario);
  std::vector<std::size_t> needless;
  const Struck faults = struck(scenario, run.history, violation.overlap.begin);
  for (auto group = faults.before.rbegin(); group != faults.before.rend(); ++group) {
    if (made_way(scenario, *group, needless)) continue;
    std::vector<std::size_t> without = needless;
    without.insert(without.end(), group->begin(), group->end());
    const std::size_t judged = without.size();
    without.insert(without.end(), faults.after.begin(), faults.after.end());
    const auto& witnesses = again.run(run.seed, without)[invariant].witnesses;
    if (std::any_of(witnesses.begin(), witnesses.end(), [&](const Witness& one) {
          return is_same_violation(scenario, one, violation, poll);
        })) {
      without.resize(judged);
      needless = std::move(without);
    }
  }
  std::vector<std::uint32_t> numbers;
  numbers.reserve(needless.size());
  for (const std::size_t fault : needless) numbers.push_back(static_cast<std::uint32_t>(fault + 1));
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

}  // namespace holdfast::runner
