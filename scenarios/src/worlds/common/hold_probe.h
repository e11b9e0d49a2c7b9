// Reads a lock's TTL and its watchdog from its commands, because a driver may ignore the file's.
#pragma once

#include <optional>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

struct ObservedLock {
  Duration ttl{};       // That of the key when the acquire returns, to 10 ms. Zero if unknown.
  bool renews = false;  // The lock prolongs its key without being asked to.
};

// Returns a scenario in which one client holds the lock for one TTL, without any fault.
std::optional<model::Scenario> hold_probe(const model::Scenario& scenario);

// Evaluates a run of hold_probe().
ObservedLock observed_lock(const history::History& history);

}  // namespace holdfast::worlds
