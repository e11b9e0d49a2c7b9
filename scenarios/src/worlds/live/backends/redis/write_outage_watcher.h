// WriteOutageWatcher records when a master accepts no writes, so that the checker does not blame
// the lock. The causes are min-replicas-to-write, CLUSTERDOWN and a manual cluster failover.
#pragma once

#include <string>
#include <vector>

#include <holdfast/time.h>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/live/backends/redis/test_cluster.h"
#include "scenarios/src/worlds/live/live_history.h"

namespace holdfast::live {

class WriteOutageWatcher {
 public:
  WriteOutageWatcher(const model::Scenario& scenario, TestCluster& cluster, LiveHistory& history,
                     const history::History& names);

  // Call every few milliseconds.
  void poll();

 private:
  struct Watched {
    std::string name;
    int min_replicas = 0;
    bool in_cluster = false;
    bool rejects_writes = false;
  };

  TestCluster& cluster_;
  LiveHistory& history_;
  const history::History& names_;
  std::vector<Watched> servers_;
  Instant last_poll_{};
};

}  // namespace holdfast::live
