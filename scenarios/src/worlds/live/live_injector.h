// Injects faults into real servers, client processes and the proxied links between them.
// Its functions throw EnvironmentFailure if a process does not react as expected.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/src/faults/fault_coverage.h"
#include "scenarios/src/faults/fault_injector.h"
#include "scenarios/src/worlds/live/backends/redis/test_cluster.h"
#include "scenarios/src/worlds/live/client/client_process.h"

namespace holdfast::live {

class LiveInjector final : public faults::FaultInjector, faults::FaultCoverage::Probe {
 public:
  struct Hooks {
    std::function<ClientProcess&(const std::string& name)> client;  // The latest incarnation.
    std::function<void(const std::string& name)> restart_client;
    // Called for a Redis lock server. It must eventually reopen the server to clients.
    std::function<void(const std::string& name)> server_restarted;
  };

  // `locks` is the same object as `cluster` if the lock uses Redis.
  LiveInjector(const model::Scenario& scenario, Backend& locks, TestCluster& cluster, Hooks hooks)
      : scenario_(scenario), locks_(locks), cluster_(cluster), hooks_(std::move(hooks)) {
    coverage_.reset();
  }

  faults::Support supports(const model::FaultSpec& fault) const override;
  faults::Injection inject(const faults::ResolvedFault& fault) override;
  void heal(const faults::ResolvedFault& fault) override;
  Duration time_to_retransmit(const faults::ResolvedFault& partition) override;
  void redirect(const faults::ResolvedFault& promotion) override;
  void demote(const std::string& name, const faults::ResolvedFault& promotion) override;
  bool is_running(const faults::ResolvedFault& fault) override;
  void await_self_injection(const faults::ResolvedFault& fault, Instant at) override;
  void verify(const faults::ResolvedFault& fault) override;

  // Verifies each drop_reply fault at its first dropped reply, and ends it when the last affected
  // connection has closed. Ends each healed partition when its lost data has arrived. Must be
  // called periodically.
  void poll();
  // Notes that a process has reported progress in its steps.
  void client_acted(const std::string& client) { ++actions_[client]; }

 private:
  struct Mechanism;
  struct PendingDrop {
    const faults::ResolvedFault* fault;
    ProxyLink* link;
    std::uint64_t dropped_before = 0;
    bool verified = false;
  };

  Backend& backend_of(const model::FaultSpec& fault) const;
  // Returns the proxies between the fault's ends. Those that its target connects to come first.
  std::vector<ProxyLink*> proxies(const model::FaultSpec& fault) const;
  LinkRules rules(const std::string& from, const std::string& to) const;
  os::FaultEvidence update_link(const std::string& one, const std::string& other);
  // Asks both ends of a link between Redis servers. Returns the one that replicates the other, or
  // "".
  std::string replica_on(const model::FaultSpec& link) const;

  bool is_client(const std::string& name) const override;
  bool is_hidden_by_pause(const model::FaultSpec& /*fault*/) const override { return false; }
  std::uint64_t activity(const model::FaultSpec& fault) const override;

  const model::Scenario& scenario_;
  Backend& locks_;
  TestCluster& cluster_;
  Hooks hooks_;
  std::vector<PendingDrop> pending_drops_;
  std::map<std::string, std::uint64_t> actions_;          // By client.
  std::vector<const faults::ResolvedFault*> recovering_;  // The healed partitions.
  faults::FaultCoverage coverage_{scenario_, *this};
};

}  // namespace holdfast::live
