// TestCluster is the Redis backend: the servers of one live run, with their MONITOR connections and
// clocks. If the lock uses another backend, it runs only the server of the guarded resources.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/worlds/common/keys/lock_keys.h"
#include "scenarios/src/worlds/live/backends/backend.h"
#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"
#include "scenarios/src/worlds/live/backends/redis/existing_servers.h"
#include "scenarios/src/worlds/live/backends/redis/monitor.h"
#include "scenarios/src/worlds/live/backends/redis/redis_process.h"
#include "scenarios/src/worlds/live/backends/redis/sentinels.h"
#include "scenarios/src/worlds/live/live_history.h"
#include "scenarios/src/worlds/live/network/mesh.h"

namespace holdfast::live {

class TestCluster final : public Backend {
 public:
  // Starts the servers, waits for the replicas to synchronize, then starts the Sentinels. The
  // scenario's durations must already be scaled. Throws EnvironmentFailure.
  TestCluster(const model::Scenario& scenario, history::History& names,
              const std::string& program = {});
  // Uses `servers`, which must outlive this object. Throws EnvironmentFailure.
  TestCluster(const model::Scenario& scenario, history::History& names,
              const ExistingServers& servers);
  ~TestCluster() override;
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;

  RedisProcess& server(const std::string& name) override;  // Also finds Sentinels.
  Sentinels* sentinels() { return sentinels_.get(); }      // Null if there are no Sentinels.
  bool is_sentinel(const std::string& name);
  // Kills the Sentinels, so that no further failover happens.
  void stop_sentinels() { sentinels_.reset(); }
  std::vector<ProxyLink*> routes(const std::string& from, const std::string& to) override;
  // Starts a killed server as a replica of `master` or, if that is empty, in its last role.
  os::FaultEvidence restart(const std::string& name, model::Persistence persistence,
                            const std::string& master);
  // Makes a running server a replica of `master`. Not for a run with Sentinels or a cluster.
  void demote(const std::string& name, const std::string& master);
  // Returns the name of the server's master according to ROLE, or an empty string for a master.
  std::string master_of(const std::string& server);
  // Detach and attach MONITOR around a restart. The commands recorded so far are kept.
  void stop_monitor(const std::string& name);
  void start_monitor(const std::string& name);
  // Returns when the server closed its MONITOR connection, which happens when Sentinel promotes or
  // demotes it. Returns nothing if the connection is open or stop_monitor() was called.
  std::optional<Instant> monitor_ended_at(const std::string& name);
  // Records a gap in MONITOR coverage. Checks that need server-side evidence are not checked.
  void mark_commands_missed() { all_seen_ = false; }
  // Reads the lock keys after a restart or a full resync, because MONITOR does not show loaded
  // data. A key that has disappeared is recorded with the cause `drop_cause`.
  void snapshot_keys(const std::string& name, history::DropCause drop_cause);

  void step_clock(const std::string& name, Duration by);
  void set_clock_rate(const std::string& name, std::int64_t ppm);

  std::optional<std::string> unexpected_exit() override;

  // Throws NotPermitted if a server has denied a command of the scenario's protocol. The run then
  // says nothing about the lock. Call after all clients exit.
  void check_nothing_was_denied();

  // Adds the servers' key changes and resource accesses to `history`. Call after all clients exit.
  void record_server_events(LiveHistory& history, worlds::LockKeys& ids, Instant end);

 private:
  struct Server;
  void make_mesh();
  void open_later_replication_links();
  Server& find(const std::string& name);
  // Records the version in the reply to INFO server. Throws if the scenario requires another one.
  void identify(Server& server);
  void start_server(const model::ServerSpec& spec);
  void open_links(const std::string& client);
  void record_accesses(const std::vector<MonitorLine>& lines, const ClockTimeline& times,
                       LiveHistory& history);

  const model::Scenario& scenario_;
  history::History& names_;
  std::optional<ServerBinary> binary_;  // Empty when existing servers are used.
  std::string admin_password_;          // Empty when existing servers are used.
  std::unique_ptr<Mesh> mesh_;
  std::vector<std::unique_ptr<Server>> servers_;
  std::unique_ptr<Sentinels> sentinels_;
  bool all_seen_ = true;
};

}  // namespace holdfast::live
