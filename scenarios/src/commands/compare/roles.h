// Fits the standard faults to a lock's servers. faults.json names the servers by their role:
//
//   $masters              The masters that store the lock "job".
//   $majority, $minority  The smallest quorum of those, and the others.
//   $replicas             The replicas of a single master.
//   $monitored            That master, if Sentinel or Redis Cluster replaces it.
//   $replaced, $successor Otherwise that master, and the replica that a fault must promote.
//   $cut_off, $rest       The two sides of a split. Only the second can keep the lock available.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::compare {

using Roles = std::map<std::string, std::vector<std::string>>;

Roles roles_of(const model::Scenario& scenario);

// Returns the "faults" of an entry of faults.json, or null if the entry does not apply. Repeats a
// fault for each server of its role, so an empty role removes it. A split's group gets them all.
nlohmann::ordered_json faults_for(const nlohmann::ordered_json& entry, const Roles& roles);

}  // namespace holdfast::compare
