// MinReplicasWatcher records when a master rejects writes because of min-replicas-to-write, so that
// the checker does not blame the lock for failures during that time.
#pragma once

#include <string>
#include <vector>

#include <holdfast/time.h>

#include "reports/history/history.h"
#include "scenarios/format/model.h"
#include "scenarios/live/backends/redis/test_cluster.h"
#include "scenarios/live/live_history.h"

namespace holdfast::live {

class MinReplicasWatcher {
 public:
  MinReplicasWatcher(const scenario::Scenario& scenario, TestCluster& cluster, LiveHistory& history,
                     const history::History& names);

  // Call every few milliseconds.
  void poll();

 private:
  struct Watched {
    std::string name;
    int min_replicas = 0;
    bool in_cluster = false;  // CLUSTERDOWN is recorded like NOREPLICAS.
    bool rejects_writes = false;
  };

  TestCluster& cluster_;
  LiveHistory& history_;
  const history::History& names_;
  std::vector<Watched> servers_;  // The servers that set min-replicas-to-write.
  Instant last_poll_{};
};

}  // namespace holdfast::live
