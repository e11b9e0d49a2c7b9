// Injects faults into the simulator.
#pragma once

#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/faults/fault_coverage.h"
#include "scenarios/src/faults/fault_injector.h"
#include "sim/world.h"

namespace holdfast::simulated {

// Also detects the faults that have no effect.
class SimInjector final : public faults::FaultInjector, faults::FaultCoverage::Probe {
 public:
  SimInjector(const model::Scenario& scenario, const history::History& names, sim::World& world)
      : scenario_(scenario), names_(names), world_(world), coverage_(scenario, *this) {}

  void reset() { coverage_.reset(); }  // Must be called before each run.

  faults::Support supports(const model::FaultSpec&) const override { return {}; }
  faults::Injection inject(const faults::ResolvedFault& fault) override;
  void heal(const faults::ResolvedFault& fault) override;
  Duration time_to_retransmit(const faults::ResolvedFault& partition) override;
  void redirect(const faults::ResolvedFault& promotion) override;
  void demote(const std::string& name, const faults::ResolvedFault& promotion) override;
  bool is_running(const faults::ResolvedFault& fault) override;
  void await_self_injection(const faults::ResolvedFault& fault, Instant at) override;
  void verify(const faults::ResolvedFault& fault) override;

 private:
  struct Mechanism;

  sim::Kernel& kernel() { return world_.kernel(); }
  sim::Network& network() { return world_.network(); }
  sim::RedisServer& server(history::NodeId node) { return world_.server(node); }
  faults::Injection change_client(const faults::ResolvedFault& fault, bool begins);

  bool is_client(const std::string& name) const override { return names_.actors.find(name) != 0; }
  bool is_hidden_by_pause(const model::FaultSpec& fault) const override;
  std::uint64_t activity(const model::FaultSpec& fault) const override;

  const model::Scenario& scenario_;
  const history::History& names_;
  sim::World& world_;
  faults::FaultCoverage coverage_;
  std::vector<const faults::ResolvedFault*> awaited_;  // Faults that have a callback, by id.
};

}  // namespace holdfast::simulated
