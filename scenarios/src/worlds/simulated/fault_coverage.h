// Detects simulated faults without effect, such as a partition of a link that carried no traffic.
// It tracks a fault only if client activity alone decides this: replicas, Sentinels and cluster
// nodes exchange messages even without clients.
//
// Faults of the same kind with the same trigger form a group, such as the partitions that split a
// network. The whole group counts as effective if any member had an effect.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "sim/world.h"

namespace holdfast::simulated {

// Faults are identified by their position in the scenario, counted from 1.
class FaultCoverage {
 public:
  FaultCoverage(const model::Scenario& scenario, const history::History& names, sim::World& world)
      : scenario_(scenario), names_(names), world_(world) {}

  void reset() { states_.assign(scenario_.faults.size(), {}); }
  // Starts tracking a fault just before its injection. Returns false if it needs no tracking.
  bool track(std::size_t number);
  void cancel(std::size_t number) { states_[number - 1] = {}; }
  // Stops tracking a fault. Returns the ended faults of its group that now count as effective.
  std::vector<std::size_t> finish(std::size_t number);

 private:
  enum class Phase : std::uint8_t { untracked, active, ended_without_effect, effective };
  struct State {
    Phase phase = Phase::untracked;
    std::int64_t baseline = 0;  // group_activity() at injection, or -1 if the effect is certain.
  };
  bool needs_tracking(const model::FaultSpec& fault) const;
  bool has_certain_effect(const model::FaultSpec& fault) const;
  // Return a counter of the messages or timers that a fault, or its group, can affect.
  std::uint64_t activity(const model::FaultSpec& fault) const;
  std::int64_t group_activity(const model::FaultSpec& fault) const;
  history::ActorId client(const std::string& name) const {
    return static_cast<history::ActorId>(names_.actors.find(name));
  }
  history::NodeId node(const std::string& name) const {
    return static_cast<history::NodeId>(names_.nodes.find(name));
  }

  const model::Scenario& scenario_;
  const history::History& names_;
  sim::World& world_;
  std::vector<State> states_;  // Parallel to Scenario::faults.
};

}  // namespace holdfast::simulated
