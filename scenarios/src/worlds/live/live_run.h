// Runs a scenario once against real servers, with one process per client, and records
// its history.
//
// A Backend owns the servers and the network links to them. Each client runs `holdfast
// live-client`, and reports its events through a pipe. A driver starts through holdfast-runtime,
// which here only sets its environment. If a fault moves a host name, each server gets a loopback
// address of its own, and the clients preload shim/host_shim.c to resolve the names.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/live/network/server_address.h"

namespace holdfast::live {

struct LiveOptions {
  double scale = 1.0;      // Factor applied to every duration in the scenario.
  std::uint64_t seed = 1;  // Selects the random faults. Timing is not reproducible.
  // Existing servers to use instead of starting new ones, in the order of lock.nodes. An optional
  // extra server holds the guarded resources, which otherwise live on the last node. The scenario
  // must pass validate_for_existing_servers().
  std::vector<Endpoint> redis = {};
  std::string redis_server = {};  // The program to start. If empty, the PATH is searched.
};

// The clients' requests outside any fault.
struct LateReplies {
  Duration limit{};  // The lock's request timeout, or less.
  std::uint64_t all = 0, late = 0;
};

struct LiveRecording {
  history::History history;
  Duration stall{};     // The longest stall of the whole host while the clients were running.
  Duration lateness{};  // That stall, or the longest delay of a fault if that is longer.
  std::string environment_failure = {};  // Why the run could not be completed, or empty.
  bool is_failure_lasting = false;       // No busy host can explain it, so a retry is useless.
  LateReplies replies = {};

  // Sets `environment_failure`, and adds it to the history.
  void fail(const std::string& why);
};

// Runs `scenario`. Stops every process that it started, even on failure or if `interrupted` is set.
// Throws model::NotPermitted if the protocol sends a command that needs --allow-exec.
LiveRecording run_live(const model::Scenario& scenario, const LiveOptions& options,
                       const std::atomic<bool>& interrupted);

}  // namespace holdfast::live
