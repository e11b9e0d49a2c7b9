// The conformance cases. The letter of an id gives the topic: E expiry, R replication, W WAIT, N
// min-replicas, P persistence, T Sentinel, K Cluster, L Lua, X clients and M error messages.
#pragma once

#include <span>

#include "tests/conformance/harness/case.h"

namespace holdfast::conformance {

std::span<const Case> expiry_cases();
std::span<const Case> replication_cases();
std::span<const Case> wait_cases();
std::span<const Case> replica_cases();
std::span<const Case> persistence_cases();
std::span<const Case> sentinel_cases();
std::span<const Case> cluster_cases();
std::span<const Case> scripting_cases();
std::span<const Case> lua_library_cases();
std::span<const Case> connection_cases();
std::span<const Case> client_cases();
std::span<const Case> error_cases();
std::span<const Case> command_cases();
std::span<const Case> introspection_cases();

}  // namespace holdfast::conformance
