// Runs etcd, ZooKeeper or PostgreSQL through its script in scenarios/drivers/servers.
//
// The script gets one argument:
//   version  Print the server's name and version. Fail if the server is not installed.
//   run      Create the data if it is missing, and execute the server in the foreground.
//   role     Print `leader` or `follower`. If the server is not ready, print nothing or fail.
//   promote  Promote a standby, and wait until the promotion is complete.
//
// Its settings are environment variables:
//   SERVER_DATA, SERVER_PORT  The server's data folder, and its port for clients. For etcd, each
//                             port only names a Unix socket beside that folder.
//   SERVER_PEERS              Two ports for each member, for replication and elections, as in
//                             "7001:7002 7003:7004".
//   SERVER_ID                 The position of this server in SERVER_PEERS, counted from 1.
//   SERVER_PRIMARY_PORT       On a standby, the port from which it must replicate.
//   SERVER_SYNCHRONOUS        Is set only on a primary whose standby is synchronous.
//
// To add a system, write such a script, and add its name to the scenario parser and the schema. If
// it elects a leader, also add it to Scenario::elects_leader().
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
