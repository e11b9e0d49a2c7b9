// Injects faults into a served cluster. Its clients are anonymous, so a fault on a client link
// applies to every connection of the node's TCP port.
#pragma once

#include "scenarios/src/worlds/serve/tcp_frontend.h"
#include "scenarios/src/worlds/simulated/sim_injector.h"

namespace holdfast::serve {

class ServeInjector final : public simulated::SimNodeInjector {
 public:
  ServeInjector(const model::Scenario& scenario, const history::History& names,
                TcpFrontend& frontend)
      : SimNodeInjector(scenario, names), frontend_(frontend) {}

  faults::Support supports(const model::FaultSpec& fault) const override;
  faults::Injection inject(const faults::ResolvedFault& fault) override;
  void heal(const faults::ResolvedFault& fault) override;

 private:
  sim::Kernel& kernel() override { return frontend_.kernel(); }
  sim::Network& network() override { return frontend_.cluster().node_network(); }
  sim::RedisServer& server(NodeId node) override { return frontend_.cluster().server(node); }
  void update_port(const faults::ResolvedFault& fault, bool begins);
  faults::Injection promote(const faults::ResolvedFault& fault);

  TcpFrontend& frontend_;
};

}  // namespace holdfast::serve
