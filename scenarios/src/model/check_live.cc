// Rejects features that live runs do not support.
#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read.h"
#include "scenarios/src/model/scale.h"

namespace holdfast::model {
namespace {

constexpr const char* kRemoveLive = R"(remove "live" from "worlds")";

void check_chains(const Scenario& scenario, Errors& errors) {
  for (const ServerSpec& server : scenario.servers) {
    const ServerSpec* const master = find_server(scenario, server.replica_of);
    if (master == nullptr || master->replica_of.empty()) continue;
    errors.add({server.origin,
                server.name + " is a chained replica, which is not supported in live mode",
                kRemoveLive});
  }
}

// Limits the number of processes, because each pair of them needs its own proxy link.
void check_mesh_size(const Scenario& scenario, Errors& errors) {
  constexpr std::size_t kMaxProcesses = 24;
  const std::size_t processes = scenario.servers.size() + scenario.sentinels.size();
  if (processes <= kMaxProcesses) return;
  for (const ServerSpec& server : scenario.servers) {
    if (server.monitor.sentinels.empty() && !scenario.cluster) continue;
    errors.add(server.origin, "a live run supports at most {} servers and sentinels, not {}",
               kMaxProcesses, processes);
    return;
  }
}

}  // namespace

void check_live(const Value& document, const Scenario& scenario, Errors& errors) {
  if (!scenario.live) return;

  if (scenario.replication_lag) {
    errors.add({scenario.replication_lag->origin,
                "\"replication_lag\" is not supported in live mode",
                std::string("use a recurring partition between the master and the replica, or ") +
                    kRemoveLive});
  }

  if (constexpr std::size_t kMaxLiveClients = 64; scenario.clients.size() > kMaxLiveClients) {
    errors.add(scenario.clients[kMaxLiveClients].origin,
               "a live run supports at most {} clients, not {}", kMaxLiveClients,
               scenario.clients.size());
  }
  check_chains(scenario, errors);
  check_mesh_size(scenario, errors);

  if (scenario.lock.algorithm == LockSpec::Algorithm::redlock &&
      !scenario.lock.options.durable_nodes) {
    errors.add({scenario.lock.origin, "a live Redlock run must set \"durable_nodes\"",
                "use true, or false if the freshly "
                "started servers should not vote until the longest TTL has passed"});
  }

  for (const FaultSpec& fault : scenario.faults) {
    const std::string why = live_limitation(scenario, fault);
    if (!why.empty()) errors.add({fault.origin, why, kRemoveLive});
  }

  if (const auto refused = validate_scale(scenario, scenario.live_scale.value_or(1.0))) {
    const Value* scale = document.find("live_scale");
    errors.add(
        {scale == nullptr ? refused->origin : scale->origin, refused->message, refused->advice});
  }
}

}  // namespace holdfast::model
