// A simulated redis-server process. tests/conformance compares it with real Redis 7.0.
//
// The server executes commands in arrival order and expires keys by its own wall clock. It does no
// I/O: its ServerHost delivers the replies.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/redis_client.h>

#include "reports/history/event.h"
#include "sim/core/clock.h"
#include "sim/core/kernel.h"
#include "sim/core/node.h"
#include "sim/redis/clients/client_limits.h"
#include "sim/redis/server_host.h"
#include "sim/redis/server_observer.h"
#include "sim/redis/server_options.h"

namespace holdfast::sim {

namespace redis {
class Instance;
}  // namespace redis

class RedisServer final : public Node {
 public:
  RedisServer(Kernel& kernel, ServerHost& host, ServerObserver& observer);
  ~RedisServer() override;
  RedisServer(const RedisServer&) = delete;
  RedisServer& operator=(const RedisServer&) = delete;

  // Resets the server to an empty, running master. Keeps allocated memory and compiled scripts.
  void reset(const ServerOptions& options, Clock wall);
  // These two set up what happened before the run, and take no time. Call them once all servers
  // and the network are reset, and not from an event.
  void start_as_replica_of(const RedisServer& master);  // If a replica, `master` must be in sync.
  void start_connected();  // Connects a Sentinel or a cluster node to the nodes that it knows.

  // -- Clients. A paused server still accepts connections and queues their commands.
  SessionId open_session(history::ActorId client) override;
  void close_session(SessionId session) override;  // Commands already received still execute.
  void receive(SessionId session, const Command& command, SimTime sent) override;
  void receive(SessionId session, const Command& command);  // The command was sent just now.
  // Returns the number of commands queued behind this session's blocking command, plus those of all
  // sessions that wait for a busy server. The host uses it for client-query-buffer-limit.
  std::size_t queued_commands(SessionId session);
  const ClientLimits& client_limits(SessionId session);

  // -- Lifecycle
  bool running() const override;
  bool paused() const;
  void pause();
  void resume();               // Executes the queued commands in arrival order.
  void crash(CrashKind kind);  // Closes all sessions and discards the data in memory.
  // Restarts in the same role with a new run id, killing the process first if it is running. Loads
  // the AOF if `persistence` enables it, otherwise the RDB file if one exists. The server stays
  // down if the AOF is truncated and `load_truncated` is false.
  void restart(Persistence persistence);
  // Restarts a Sentinel with a new sentinel.conf, so that it has none of its former state.
  void reinstall_sentinel(const redis::SentinelOptions& options);
  // Returns true if the unexpired keys, with their values and expiry times, are exactly those that
  // the server had at its latest crash. Call it directly after restart().
  bool has_data_from_before_crash() const;
  // Acts like SIGTERM: waits up to shutdown-timeout for replicas, saves if configured, and exits.
  void terminate();
  void set_fsync_latency(Duration latency);  // Simulates a slow disk. Zero restores normal speed.
  void fail_saves(bool fail);                // Makes RDB saves fail.
  // Removes `bytes` from the end of the AOF. The server must be stopped.
  void truncate_aof(std::int64_t bytes);
  void erase_disk();  // Deletes the RDB file and the AOF. The server must be stopped.
  const std::string& run_id() const;
  const ServerOptions& options() const;

  // -- Wall clock. Each change reschedules key expiry and timeouts.
  const Clock& wall() const;
  void step_wall(Duration by);
  void set_wall_rate(std::int64_t ppm);
  void freeze_wall(bool frozen);

  // -- Replication
  void replicate_from(const RedisServer& master);  // REPLICAOF host port
  void promote();                                  // REPLICAOF NO ONE
  bool is_master() const;
  RedisServer* master() const;  // Returns null for a master, or if no server has that address.
  bool master_link_up() const;  // Returns true for a replica that has finished its sync.
  std::int64_t offset() const;
  int online_replicas() const;

  // -- The heartbeats of Sentinels and cluster nodes
  // Returns when something last happened to this server that a heartbeat could reveal: it was down,
  // busy or without its master, or it ran an administrative command. SimTime::min() means never.
  SimTime last_disturbance() const;
  // Returns true if this server sees all its peers as they are, and in good health. If that holds
  // for all servers, their heartbeats change nothing until the next disturbance. No request takes
  // longer than `round_trip`.
  bool has_settled(Duration round_trip) const;
  void stop_heartbeats();  // Until the next reset().

  // -- Faults
  // Rejects the commands of `actor` (0 for all clients) with error `text`. An empty text heals it.
  void inject_error(history::ActorId actor, std::string text, bool writes_only);
  // While set, rejects commands that allocate memory with an OOM error, regardless of maxmemory.
  void set_out_of_memory(bool exhausted);
  void evict(std::string_view key);
  void flush();
  // Runs a valid, non-blocking command at once, as if after ASKING. Returns an error reply if the
  // server is down or paused, or would delay the command.
  Reply administer(const Command& command);

  // -- Inspection. Except for keys(), these ignore keys that have expired by the server's clock.
  bool holds(std::string_view key, std::string_view value) const;
  std::size_t keys() const;  // Includes expired keys that are not yet removed, like DBSIZE.
  std::size_t unexpired_keys() const;
  bool has(int database, std::string_view key) const;
  // Returns the remaining TTL, or zero if the key is missing or has no TTL.
  Duration time_left(int database, std::string_view key) const;
  // Returns the keys of all databases, each with the `command` that last changed it. Their names
  // and values are valid until the next change.
  std::vector<ServerObserver::Key> stored_keys() const;

 private:
  friend class Mirror;
  std::unique_ptr<redis::Instance> instance_;
};

}  // namespace holdfast::sim
