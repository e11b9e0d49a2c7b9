// Runs etcd, ZooKeeper or PostgreSQL through its script in scenarios/drivers/servers. See
// "Add a backend" in scenarios/docs/architecture.md for what a script must do.
#pragma once

#include <atomic>
#include <memory>

#include "reports/history/history.h"
#include "scenarios/src/worlds/live/backends/backend.h"

namespace holdfast::live {

// Starts the lock servers, waits until each leads or follows, and records their version in `setup`.
// Throws EnvironmentFailure if they are not installed, do not start, or `interrupted` is set.
std::unique_ptr<Backend> start_scripted_backend(const model::Scenario& scenario,
                                                history::Setup& setup,
                                                const std::atomic<bool>& interrupted);

}  // namespace holdfast::live
