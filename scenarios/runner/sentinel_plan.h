// Configures a scenario's Sentinels. They already know each other and the replicas when a run
// starts.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/format/model.h"
#include "sim/world.h"

namespace holdfast::runner {

// Maps the name of a server or Sentinel to its network address.
using AddressOf = std::function<sim::NodeAddress(const std::string& name)>;

// Returns the address in the simulated network, where a node's name is its host name.
sim::NodeAddress address_by_name(const std::string& name);

// Returns the equivalent of one Sentinel's sentinel.conf.
sim::redis::SentinelOptions sentinel_options(const scenario::Scenario& scenario,
                                             const std::string& sentinel, const AddressOf& address);

// Returns a simulated node for each Sentinel.
std::vector<sim::NodePlan> sentinel_plans(const scenario::Scenario& scenario,
                                          const history::History& names);

}  // namespace holdfast::runner
