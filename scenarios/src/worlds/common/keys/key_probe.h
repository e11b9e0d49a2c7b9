// Tests the keys that key_resolver.h infers for a lock, on handovers without any fault. A wrong
// guess would turn ordinary bookkeeping into leaks and writes to another holder's key.
#pragma once

#include <optional>
#include <string>

#include "reports/check/checker.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

// Returns a cache key that is equal for scenarios with the same probe. Returns "" if the scenario
// needs no probe, because its lock has known or declared keys, has no keys, differs between
// clients, or cannot be simulated.
std::string key_probe_id(const model::Scenario& scenario);

// Returns a scenario in which the lock goes to a client that waits for it, and then to a newcomer.
std::optional<model::Scenario> key_probe(const model::Scenario& scenario);

// Returns why the inferred keys do not fit a run of key_probe(), or "" if they do. They do not if
// the clients took turns, but one of them held the lock without a key of its own.
std::string key_misfit(const history::History& history, const check::CheckResult& result);

}  // namespace holdfast::worlds
