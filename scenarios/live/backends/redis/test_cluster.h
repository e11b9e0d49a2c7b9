// TestCluster owns the real Redis servers of one live run, with their MONITOR connections, their
// clocks, and the proxied links from the clients. It stops every process that it started.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/format/model.h"
#include "scenarios/live/backends/redis/clock_timeline.h"
#include "scenarios/live/backends/redis/existing_servers.h"
#include "scenarios/live/backends/redis/monitor.h"
#include "scenarios/live/backends/redis/redis_process.h"
#include "scenarios/live/backends/redis/sentinels.h"
#include "scenarios/live/backends/redis/server_clock.h"
#include "scenarios/live/client/client_protocol.h"
#include "scenarios/live/live_history.h"
#include "scenarios/live/network/mesh.h"
#include "scenarios/live/network/proxy.h"
#include "scenarios/live/process/host_shim.h"
#include "scenarios/live/process/temporary_folder.h"
#include "scenarios/runner/lock_keys.h"

namespace holdfast::live {

class TestCluster {
 public:
  // Starts the servers, waits for the replicas to synchronize, then starts the Sentinels. The
  // scenario's durations must already be scaled. Throws EnvironmentFailure.
  TestCluster(const scenario::Scenario& scenario, history::History& names,
              const std::string& program = {});
  // Uses `servers`, which must outlive this object. Throws EnvironmentFailure.
  TestCluster(const scenario::Scenario& scenario, history::History& names,
              const ExistingServers& servers);
  ~TestCluster();
  TestCluster(const TestCluster&) = delete;
  TestCluster& operator=(const TestCluster&) = delete;

  RedisProcess& server(const std::string& name);       // Also finds Sentinels.
  Sentinels* sentinels() { return sentinels_.get(); }  // Null if there are no Sentinels.
  Mesh* mesh() { return mesh_.get(); }                 // Null without Sentinels or a cluster.
  bool is_sentinel(const std::string& name);
  // Returns the port on which a server or Sentinel listens (not a proxy port).
  std::uint16_t port(const std::string& name);
  ProxyLink& link_between(const std::string& from, const std::string& to);
  // Kills the Sentinels, so that no further failover happens.
  void stop_sentinels();
  // Returns the link from `client` to a lock address. An address is named after its initial master.
  ProxyLink& link(const std::string& client, const std::string& address);
  ProxyLink& replication_link(const std::string& replica);
  // Returns the endpoints that `client` uses for the lock nodes and the guarded resources.
  std::vector<ClientConfig::Address> addresses(const std::string& client);
  // Returns the environment variables that the client's process needs.
  HostShim::Environment environment(const std::string& client) const;
  const std::filesystem::path& folder() const { return folder_.path(); }

  // Resets the client's connections to `address` and refuses new ones until accept() is called.
  FaultEvidence refuse(const std::string& client, const std::string& address);
  FaultEvidence accept(const std::string& client, const std::string& address);
  // Refuse and allow all client connections to `server`. A restarting server stays closed until
  // MONITOR is attached again, so that no command goes unobserved.
  void close_to_clients(const std::string& server);
  void open_to_clients(const std::string& server);
  // Returns the name of the server's master according to ROLE, or an empty string for a master.
  std::string master_of(const std::string& server);
  // Prevents `client` from reaching the replica `server`, even after the replica is promoted.
  FaultEvidence block(const std::string& client, const std::string& server);
  bool is_address(const std::string& name) const;
  // Points `address` at the promoted `replica`, as a DNS or proxy update does after a failover.
  void redirect(const std::string& address, const std::string& replica);
  // Detach and attach MONITOR around a restart. The commands recorded so far are kept.
  void stop_monitor(const std::string& name);
  void start_monitor(const std::string& name);
  // Returns when the server closed its MONITOR connection, which happens when Sentinel promotes or
  // demotes it. Returns nothing if the connection is open or stop_monitor() was called.
  std::optional<Instant> monitor_ended_at(const std::string& name);
  // Records a gap in MONITOR coverage. Invariants that need server-side evidence are not checked.
  void mark_commands_missed() { all_seen_ = false; }
  // Reads the lock keys after a restart or a full resync, because MONITOR does not show loaded
  // data. A key that has disappeared is recorded with the cause `drop_cause`.
  void snapshot_keys(const std::string& name, history::DropCause drop_cause);

  void step_clock(const std::string& name, Duration by);
  void set_clock_rate(const std::string& name, std::int64_t ppm);

  // Returns an error message if a server exited although no fault killed it.
  std::optional<std::string> unexpected_exit();

  // Adds the servers' key changes and resource accesses to `history`. Call after all clients exit.
  void record_server_events(LiveHistory& history, runner::LockKeys& ids, Instant end);

 private:
  struct Server;
  void make_mesh();
  // Initializes the members without adding any server.
  TestCluster(const scenario::Scenario& scenario, history::History& names,
              std::optional<ServerBinary>);
  Server& find(const std::string& name);
  struct Link;
  Link& find_link(const std::string& client, const std::string& address);
  bool is_open(const Link& link) const;
  // Records the version in the reply to INFO server. Throws if the scenario requires another one.
  void identify(Server& server, std::string_view info);
  void start_server(const scenario::ServerSpec& spec, bool needs_clock_shim);
  void open_links(const std::string& client);
  void record_accesses(const std::vector<MonitorLine>& lines, const ClockTimeline& times,
                       LiveHistory& history);
  history::ActorId actor_of(const std::string& client_address) const;

  const scenario::Scenario& scenario_;
  history::History& names_;
  Duration wall_minus_host_;
  TemporaryFolder folder_;
  std::optional<ServerBinary> binary_;  // Empty when existing servers are used.
  std::unique_ptr<Proxy> proxy_;
  std::unique_ptr<Mesh> mesh_;
  std::vector<std::unique_ptr<Server>> servers_;
  std::unique_ptr<Sentinels> sentinels_;
  struct Link {
    history::ActorId actor;
    std::string client;
    std::string address;
    ProxyLink* link;
    std::string target;    // The server that currently serves `address`.
    bool refused = false;  // A partition fault is refusing connections.
  };
  std::vector<Link> links_;
  std::vector<std::pair<std::string, std::string>> blocked_;  // Pairs of client and server.
  bool all_seen_ = true;
};

}  // namespace holdfast::live
