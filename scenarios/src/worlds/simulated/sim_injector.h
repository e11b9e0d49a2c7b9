// Injects faults into the simulator.
#pragma once

#include <string_view>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/faults/fault_coverage.h"
#include "scenarios/src/faults/fault_injector.h"
#include "sim/world.h"

namespace holdfast::simulated {

// Handles faults on simulated nodes and on the simulated network. Simulated runs and
// `holdfast serve` share this part, and differ in how clients connect.
class SimNodeInjector : public faults::FaultInjector {
 public:
  faults::Injection inject(const faults::ResolvedFault& fault) override;
  void heal(const faults::ResolvedFault& fault) override;
  bool is_running(const faults::ResolvedFault& fault) override {
    return server(fault.target_node).running();
  }
  // Makes the node a replica of `master`, like REPLICAOF.
  void replicate(history::NodeId node, std::string_view master);

 protected:
  SimNodeInjector(const model::Scenario& scenario, const history::History& names)
      : scenario_(scenario), names_(names) {}
  virtual sim::Kernel& kernel() = 0;
  virtual sim::Network& network() = 0;
  virtual sim::RedisServer& server(history::NodeId node) = 0;

  struct Mechanism;
  const model::Scenario& scenario_;
  const history::History& names_;

 private:
  std::vector<const faults::ResolvedFault*>
      awaited_;  // Faults that have a callback, indexed by id.
};

// Adds faults on simulated client processes, and detects faults without effect.
class SimInjector final : public SimNodeInjector, faults::FaultCoverage::Probe {
 public:
  SimInjector(const model::Scenario& scenario, const history::History& names, sim::World& world)
      : SimNodeInjector(scenario, names), world_(world), coverage_(scenario, *this) {}

  void reset() { coverage_.reset(); }  // Must be called before each run.

  faults::Support supports(const model::FaultSpec& fault) const override;
  faults::Injection inject(const faults::ResolvedFault& fault) override;
  void heal(const faults::ResolvedFault& fault) override;
  bool is_running(const faults::ResolvedFault& fault) override;
  void await_self_injection(const faults::ResolvedFault& fault, Instant at) override;
  void verify(const faults::ResolvedFault& fault) override;

 private:
  sim::Kernel& kernel() override { return world_.kernel(); }
  sim::Network& network() override { return world_.network(); }
  sim::RedisServer& server(history::NodeId node) override { return world_.server(node); }
  faults::Injection change_client(const faults::ResolvedFault& fault, bool begins);

  bool is_client(const std::string& name) const override { return names_.actors.find(name) != 0; }
  bool is_hidden_by_pause(const model::FaultSpec& fault) const override;
  std::uint64_t activity(const model::FaultSpec& fault) const override;

  sim::World& world_;
  faults::FaultCoverage coverage_;
};

}  // namespace holdfast::simulated
