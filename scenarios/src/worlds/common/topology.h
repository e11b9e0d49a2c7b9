// Configures a scenario's Sentinels and Redis Cluster. All nodes know each other when a run starts.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "sim/redis/cluster/layout.h"
#include "sim/world.h"

namespace holdfast::worlds {

// Maps the name of a server or Sentinel to its network address.
using AddressOf = std::function<sim::NodeAddress(const std::string& name)>;

// Returns the address in the simulated network, where a node's name is its host name.
sim::NodeAddress address_by_name(const std::string& name);

// Returns the configuration of the named server or Sentinel, without its address and cluster.
sim::ServerOptions node_options(const model::Scenario& scenario, const std::string& name,
                                history::NodeId node, const AddressOf& address);

// Returns null if the scenario has no cluster. Nodes are numbered from 1 in file order.
std::shared_ptr<const sim::redis::ClusterLayout> cluster_layout(const model::Scenario& scenario,
                                                                const AddressOf& address);

// Returns the master that initially owns the key's hash slot.
const model::ServerSpec& server_of(const model::Scenario& scenario, std::string_view key);

}  // namespace holdfast::worlds
