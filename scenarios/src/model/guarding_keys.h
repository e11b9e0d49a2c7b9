// Walks the clients' steps, and infers which lock keys protect a resource.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Returns the first key that is held at every locked access to `resource`. If no key is common to
// them all, returns every key held at any access, in acquisition order. If no access is locked,
// applies the same rule to the keys that each client acquires. Returns nothing if the lock's
// "guards" excludes the resource.
std::vector<std::string> guarding_keys(const Scenario& scenario, const std::string& resource);

// Returns the Step::target of an acquire_all or release_all step. The order of `keys` is
// irrelevant.
std::string key_set_name(std::vector<std::string> keys);

// Returns the keys that a step acquires.
std::vector<std::string> acquired_keys(const Step& step);

// Return the steps of one client or of all clients, including nested steps, in file order.
std::vector<const Step*> all_steps(const std::vector<Step>& steps);
std::vector<const Step*> all_steps(const Scenario& scenario);

// Calls `visit` before each step and then updates `held`, the keys in acquisition order. Follows a
// loop twice, which is enough to see the keys that it carries over.
void follow_held_keys(const std::vector<Step>& steps, bool reentrant,
                      std::vector<std::string>& held,
                      const std::function<void(const Step&)>& visit);

}  // namespace holdfast::model
