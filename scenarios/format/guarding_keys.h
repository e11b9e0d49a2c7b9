// Infers from the clients' steps which lock keys protect a resource.
#pragma once

#include <string>
#include <vector>

#include "scenarios/format/model.h"

namespace holdfast::scenario {

// Returns the first key that is held at every locked access to `resource`. If no key is common to
// them all, returns every key held at any access, in acquisition order. If no access is locked,
// applies the same rule to the keys that each client acquires. Returns nothing if the lock's
// "guards" excludes the resource.
std::vector<std::string> guarding_keys(const Scenario& scenario, const std::string& resource);

// Returns the keys that a step acquires.
std::vector<std::string> acquired_keys(const Step& step);

}  // namespace holdfast::scenario
