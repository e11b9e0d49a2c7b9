// RoleWatcher: who is master when sentinels decide it. Servers show by themselves that they were
// promoted or demoted, for each ends its clients' connections then, the monitor's too; sentinels
// show it by the master that they name. Both go into the history.
//
// A client is let in to a server only while that is a master, watched, and known to the history as
// the one that clients are told: no grant is ever older than what explains it.
#pragma once

#include <string>
#include <vector>

#include <holdfast/time.h>

#include "reports/history/history.h"
#include "scenarios/format/model.h"
#include "scenarios/live/backends/redis/test_cluster.h"
#include "scenarios/live/live_history.h"

namespace holdfast::live {

class RoleWatcher {
 public:
  // Of a lab that has just been started. Watches nothing when it has no sentinels.
  RoleWatcher(const scenario::Scenario& scenario, TestCluster& cluster, LiveHistory& history,
              const history::History& names);

  // To be called every few milliseconds; after the sentinels' end once more.
  void look();
  // A fault has started this server again; it is watched, and clients are still kept out. One that
  // no sentinel looks after lets them in.
  void restarted(const std::string& server);

 private:
  struct Watched {
    std::string name;
    std::string address;    // the name by which sentinels know the master of its set
    std::string master_of;  // nothing: it is a master
    bool out_of_step = false;
  };
  struct Opinion {
    std::string sentinel;
    std::string address;
    std::string named;
  };
  Watched* find(const std::string& server);  // null: no sentinel looks after it
  std::string& behind(const std::string& address);
  void look_at(Watched& server);
  void role_is(Watched& server, const std::string& master_of, Instant since);
  void call(Opinion& opinion);
  void node_event(history::Kind kind, Instant at, const std::string& server,
                  const std::string& other);

  TestCluster& cluster_;
  LiveHistory& history_;
  const history::History& names_;
  std::vector<Watched> servers_;
  std::vector<Opinion> opinions_;
  std::vector<std::pair<std::string, std::string>> behind_;  // address, the server told to clients
  Instant looked_{};
};

}  // namespace holdfast::live
