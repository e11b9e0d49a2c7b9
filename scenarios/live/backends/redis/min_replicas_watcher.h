// MinReplicasWatcher: which masters refuse writes because too few replicas have acknowledged lately
// (min_replicas_to_write). Only they know; the judge blames no lock for it.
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

  // To be called every few milliseconds.
  void look();

 private:
  struct Watched {
    std::string name;
    int least = 0;
    bool lacks = false;
  };

  TestCluster& cluster_;
  LiveHistory& history_;
  const history::History& names_;
  std::vector<Watched> servers_;  // that want replicas
  Instant looked_{};
};

}  // namespace holdfast::live
