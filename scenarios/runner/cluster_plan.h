// Builds the Redis Cluster topology of a scenario. The cluster is already formed when a run starts.
#pragma once

#include <memory>
#include <string_view>

#include "scenarios/format/model.h"
#include "scenarios/runner/sentinel_plan.h"
#include "sim/redis/cluster/layout.h"

namespace holdfast::runner {

// Returns null if the scenario has no cluster. Nodes are numbered from 1 in file order.
std::shared_ptr<const sim::redis::ClusterLayout> cluster_layout(const scenario::Scenario& scenario,
                                                                const AddressOf& address);

// Returns the master that initially owns the key's hash slot.
const scenario::ServerSpec& server_of(const scenario::Scenario& scenario, std::string_view key);

}  // namespace holdfast::runner
