// What cannot be run on real servers.
#include <fmt/format.h>

#include <algorithm>

#include "scenarios/format/fault_kinds.h"
#include "scenarios/format/read.h"
#include "scenarios/format/scale.h"

namespace holdfast::scenario {
namespace {

void check_chains(const Scenario& scenario, Errors& errors) {
  for (const ServerSpec& server : scenario.servers) {
    const ServerSpec* const master = find_server(scenario, server.replica_of);
    if (master == nullptr || master->replica_of.empty()) continue;
    errors.add(server.origin, fmt::format("{} follows a replica, which can only be simulated; take "
                                          "\"live\" out of \"worlds\"",
                                          server.name));
  }
}

// Each of them is reached by all others over a link of its own.
void check_sentinels(const Scenario& scenario, Errors& errors) {
  constexpr std::size_t kMostProcesses = 24;
  const std::size_t processes = scenario.servers.size() + scenario.sentinels.size();
  if (scenario.sentinels.empty() || processes <= kMostProcesses) return;
  for (const ServerSpec& server : scenario.servers) {
    if (server.monitor.sentinels.empty()) continue;
    errors.add(server.origin, fmt::format("a live run has at most {} servers and sentinels, not {}",
                                          kMostProcesses, processes));
    return;
  }
}

}  // namespace

void check_live(const Value& document, const Scenario& scenario, Errors& errors) {
  if (!scenario.live) return;
  if (scenario.cluster) {
    errors.add(scenario.cluster->origin,
               "a cluster can only be simulated so far; take \"live\" out of \"worlds\"");
  }
  check_chains(scenario, errors);
  check_sentinels(scenario, errors);
  if (scenario.lock.algorithm == LockSpec::Algorithm::redlock &&
      !scenario.lock.options.durable_nodes) {
    errors.add(scenario.lock.origin,
               "the servers of a live run have just been started, and redlock does not count them "
               "before the longest ttl has passed; say \"durable_nodes\": true (or false, if that "
               "is meant)");
  }
  for (const FaultSpec& fault : scenario.faults) {
    const std::string why = live_limitation(scenario, fault);
    if (!why.empty()) {
      errors.add(fault.origin, why + "; take \"live\" out of \"worlds\"");
    }
  }
  if (const auto refused = refuse_scale(scenario, scenario.live_scale.value_or(1.0))) {
    const Value* scale = document.find("live_scale");
    errors.add(scale == nullptr ? refused->origin : scale->origin, refused->message);
  }
}

}  // namespace holdfast::scenario
