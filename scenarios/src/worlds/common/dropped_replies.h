// A library also sends commands that have nothing to do with its lock, such as a handshake.
// Dropping the reply to one of those does not test what a `drop_reply` fault is meant to test.
#pragma once

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

// Removes the fault_verified event of each `drop_reply` between a driver and a lock server, unless
// that server ran a command of the driver on a lock key just before. The fault then counts as
// without effect. The history must have been resolved by LockKeys.
void discount_unrelated_drops(const model::Scenario& scenario, history::History& history);

}  // namespace holdfast::worlds
