#include "scenarios/runner/met_faults.h"

#include <algorithm>

namespace holdfast::runner {

using scenario::FaultSpec;

namespace {

// Nobody but clients ever asks it anything.
bool stands_alone(const scenario::Scenario& scenario, const std::string& server) {
  if (server == scenario.guarded_server.name) return true;
  if (scenario.cluster || !scenario.sentinels.empty()) return false;
  return std::none_of(scenario.servers.begin(), scenario.servers.end(), [&](const auto& one) {
    return one.replica_of == server || (one.name == server && !one.replica_of.empty());
  });
}

// As in a suspended machine: its timers stand still with its clock, so that no pause holds them up.
bool stops_its_clock(const scenario::Scenario& scenario, const std::string& client) {
  return std::any_of(scenario.faults.begin(), scenario.faults.end(),
                     [&](const FaultSpec& one) { return one.freeze && one.target == client; });
}

}  // namespace

bool MetFaults::may_be_idle(const FaultSpec& fault) const {
  const bool of_client = client(fault.target) != 0;
  switch (fault.kind) {
    case FaultSpec::Kind::pause:
      return of_client ? !stops_its_clock(scenario_, fault.target)
                       : stands_alone(scenario_, fault.target);
    case FaultSpec::Kind::partition:
    case FaultSpec::Kind::delay:
      return of_client;
    case FaultSpec::Kind::error:
      return true;
    case FaultSpec::Kind::crash:
    case FaultSpec::Kind::restart:
    case FaultSpec::Kind::clock:
      return !of_client && !is_used(scenario_, fault.target);
    default:
      return false;
  }
}

void MetFaults::begins(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  State& state = states_[index];
  state = {Phase::lasts, is_met_at_once(fault) ? -1 : count(fault)};
  for (std::size_t i = 0; i < states_.size(); ++i) {
    const bool before_it = i != index && states_[i].phase != Phase::none;
    if (before_it && strike_together(scenario_.faults[i], fault)) {
      state.before = std::min(state.before, states_[i].before);
    }
  }
}

std::vector<std::size_t> MetFaults::ends(std::size_t index) {
  State& state = states_[index];
  if (state.phase != Phase::lasts) return {};
  const FaultSpec& fault = scenario_.faults[index];
  state.phase = Phase::was_idle;
  if (count(fault) <= state.before) return {};
  std::vector<std::size_t> met;
  for (std::size_t i = 0; i < states_.size(); ++i) {
    if (states_[i].phase != Phase::was_idle || !strike_together(scenario_.faults[i], fault))
      continue;
    states_[i].phase = Phase::was_met;
    met.push_back(i);
  }
  return met;
}

bool MetFaults::strike_together(const FaultSpec& one, const FaultSpec& other) const {
  return one.kind == other.kind && one.when == other.when;
}

// By what strikes with it, or by what other faults of its kind hold up already.
bool MetFaults::is_met_at_once(const FaultSpec& fault) const {
  const history::ActorId actor = client(fault.target);
  if (fault.kind == FaultSpec::Kind::pause && actor != 0 && world_.process(actor).paused()) {
    return true;
  }
  if (actor == 0 && world_.server(node(fault.target)).paused()) return true;
  for (std::size_t i = 0; i < states_.size(); ++i) {
    const FaultSpec& other = scenario_.faults[i];
    if (strike_together(other, fault) && !may_be_idle(other)) return true;
    const bool same =
        other.kind == fault.kind && other.target == fault.target && other.peer == fault.peer;
    if (same && states_[i].phase == Phase::lasts && count(other) > states_[i].before) return true;
  }
  return false;
}

std::int64_t MetFaults::count(const FaultSpec& fault) const {
  std::uint64_t all = 0;
  for (const FaultSpec& other : scenario_.faults) {
    if (strike_together(other, fault) && may_be_idle(other)) all += count_alone(other);
  }
  return static_cast<std::int64_t>(all);
}

std::uint64_t MetFaults::count_alone(const FaultSpec& fault) const {
  const history::ActorId actor = client(fault.target);
  if (actor == 0) return world_.traffic(client(fault.peer), node(fault.target)).requests;
  if (fault.kind == FaultSpec::Kind::pause) return world_.process(actor).delayed_events();
  return world_.traffic(actor, node(fault.peer)).impeded;
}

history::ActorId MetFaults::client(const std::string& name) const {
  return static_cast<history::ActorId>(names_.actors.find(name));
}
history::NodeId MetFaults::node(const std::string& name) const {
  return static_cast<history::NodeId>(names_.nodes.find(name));
}

}  // namespace holdfast::runner
