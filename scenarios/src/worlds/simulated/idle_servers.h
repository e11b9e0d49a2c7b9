// Tells when the servers of a run are idle: they are healthy, they agree on their roles, and no
// fault is going to change that. A heartbeat, a ping or a scan of the topology then has a known
// answer.
//
// The phase of those periodic tasks decides when a failure is noticed, and who wins the election.
// So none is skipped before the last fault of a server is over. Each failover thus happens as in
// the exact run of its seed, which the table relies on when it places a rival or the end of a
// fault.
//
// Heartbeats never resume: if a client then disturbs a server, the run starts again with them.
// Replication keeps running, because WAIT depends on it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "sim/world.h"

namespace holdfast::simulated {

class IdleServers {
 public:
  // All arguments must outlive this object. The history must have its names already.
  IdleServers(const model::Scenario& scenario, const history::History& history, sim::World& world);

  // Call it before each run. Heartbeats stop only if `may_stop`.
  void begin(bool may_stop);
  // Counts the faults of any kind that are scheduled to begin or to end.
  void add_open_faults(int change) { open_faults_ += change; }
  bool are_idle();  // Always false without Shortcuts::has_sleeping_heartbeats.

  // Stops the heartbeats of Sentinels and Cluster nodes for the rest of the run, if the servers are
  // idle. Call it between events. `is_exact` says that the run has used no other shortcut.
  void try_to_stop_heartbeats(bool is_exact);
  bool have_stopped_heartbeats() const { return stopped_at_.has_value(); }
  // Returns true if a client has disturbed a server since then, as with a slow script. The run is
  // void, and must be repeated with its heartbeats.
  bool have_missed_heartbeats() const { return stopped_at_ && last_disturbance() >= *stopped_at_; }

 private:
  void read_history();
  sim::SimTime last_disturbance() const;

  const model::Scenario& scenario_;
  const history::History& history_;
  sim::World& world_;
  std::vector<std::int64_t> server_faults_;  // Their numbers.
  bool has_endless_fault_ = false;

  bool may_stop_ = false;
  std::optional<sim::SimTime> stopped_at_;
  int open_faults_ = 0;
  std::vector<std::int64_t> unfired_;  // Of server_faults_.
  sim::SimTime last_fault_{};          // When one of them last began or ended.
  std::size_t seen_events_ = 0;
};

}  // namespace holdfast::simulated
