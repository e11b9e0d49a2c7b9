// RoleWatcher records Sentinel failovers in the history. It detects a promotion or demotion when
// the server's MONITOR connection closes, and it polls each Sentinel for the current master.
//
// Clients may connect to a promoted server only after MONITOR is attached again and the failover is
// recorded. A grant therefore never appears in the history before the failover that explains it.
//
// Redis Cluster nodes keep their connections when they change roles, so the watcher polls ROLE.
// In every deployment, it polls the replicas to notice a full sync.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <holdfast/time.h>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/live/backends/redis/test_cluster.h"
#include "scenarios/src/worlds/live/live_history.h"

namespace holdfast::live {

class RoleWatcher {
 public:
  // `cluster` must be newly started.
  RoleWatcher(const model::Scenario& scenario, TestCluster& cluster, LiveHistory& history,
              const history::History& names);

  // Call every few milliseconds, and once more after the Sentinels have stopped.
  void poll();
  // Records when a master accepts no writes, so that the checker does not blame the lock. The
  // causes are min-replicas-to-write, CLUSTERDOWN and a manual cluster failover. Call every few
  // milliseconds.
  void poll_write_outages();
  // Handles a server that a fault has restarted and that is still closed to clients. Records its
  // role and decides whether clients may connect.
  void restarted(const std::string& server);

 private:
  struct Watched {
    std::string name;
    std::string address;  // The Sentinel master name of the server's replication group.
    std::string master;   // Empty if the server is a master.
  };
  struct SentinelView {
    std::string sentinel;
    std::string address;
    std::string reported_master;
  };
  struct SyncState {
    std::string replid;  // Empty if the server has not been seen as a replica since it started.
    bool is_link_up = false;
  };
  Watched* find(const std::string& server);  // Null if no Sentinel monitors the server.
  void poll_server(Watched& server);
  std::optional<SyncState> read_sync_state(const std::string& server);
  void poll_sync(const std::string& server, SyncState& known);
  void update_role(Watched& server, const std::string& master, Instant since);
  void update_cluster_role(Watched& server);
  void poll_sentinel(SentinelView& view);
  void node_event(history::Kind kind, Instant at, const std::string& server,
                  const std::string& other);

  const model::Scenario& scenario_;
  TestCluster& cluster_;
  LiveHistory& history_;
  const history::History& names_;
  std::vector<Watched> servers_;
  std::vector<SentinelView> views_;
  std::map<std::string, SyncState> syncs_;  // For each server that may be a replica.
  // The current master of each lock address.
  std::map<std::string, std::string> masters_;
  std::map<std::string, bool> rejects_writes_;  // By server.
  Instant last_poll_{};
  Instant last_outage_poll_{};
};

}  // namespace holdfast::live
