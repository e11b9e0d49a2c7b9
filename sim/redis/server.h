// RedisServer: one simulated redis-server process. Judged by how real Redis 7.0 behaves.
//
// It executes commands at the true time they arrive, in order of arrival; its wall clock alone
// decides expiry. It knows nothing of networks: sessions are opened and closed by its host, which
// also carries the replies and the replication stream.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "reports/history/event.h"
#include "sim/core/clock.h"
#include "sim/core/kernel.h"
#include "sim/core/node.h"
#include "sim/redis/clients/client_limits.h"
#include "sim/redis/sentinel/options.h"
#include "sim/redis/server_observer.h"
#include "sim/redis/version.h"

namespace holdfast::sim {

namespace redis {
struct ClusterLayout;
class Instance;
}  // namespace redis
class Network;
class RedisServer;

enum class Persistence : std::uint8_t { none, rdb, aof_no, aof_everysec, aof_always };
enum class CrashKind : std::uint8_t {
  kill,
  power_loss
};  // power_loss: what was not fsynced is gone

struct ServerOptions {
  std::string name;  // as in the scenario file
  history::NodeId node = 0;
  Persistence persistence = Persistence::none;
  // Persistence::rdb: CONFIG's "save", by default as Redis is installed.
  std::string_view save_points = "3600 1 300 100 60 10000";
  int hz = 10;
  RedisVersion version = RedisVersion::redis_7_0;
  std::uint16_t port = 6379;
  std::shared_ptr<const redis::ClusterLayout> cluster = {};  // null: it is no node of a cluster
  std::uint64_t seed = 0;                                    // of what it draws by itself
  std::string host = {};                 // where others reach it; empty: its name is its host's
  redis::SentinelOptions sentinel = {};  // what it monitors, when it is a sentinel
  int diskless_sync_delay = 0;           // seconds; repl-diskless-sync-delay, whose default is 5
  bool load_truncated = true;            // aof-load-truncated
  int min_replicas_to_write = 0;
  std::chrono::seconds min_replicas_max_lag{10};
  bool counts_commands = false;  // INFO commandstats, errorstats
  // Other servers wait while its scripts work: filling memory takes virtual time, too. How much
  // they fill depends on what earlier runs have left in Lua's state: not for what must repeat.
  bool in_real_time = false;
  Duration initial_uptime{};  // how long it was up when its world begins

  NodeAddress address() const { return {host.empty() ? name : host, port}; }
};

// The world around a server.
class ServerHost {
 public:
  virtual ~ServerHost() = default;
  // The answer to a command: one for each, in order; none after CLIENT REPLY OFF or SKIP.
  virtual void send_reply(SessionId session, Reply reply) = 0;
  // What a session gets beside its answers: messages of channels, invalidations, and all but the
  // last of several confirmations of one SUBSCRIBE.
  virtual void send_push(SessionId session, Reply message) = 0;
  virtual void close_session(SessionId session) = 0;  // the server closed or died
  // What a replica that is no server of this world gets, as it is on the wire: the data as an RDB
  // file, then the stream. False: sessions here carry replies only.
  virtual bool send_bytes(SessionId, std::string_view /*bytes*/) { return false; }
  // Where the session comes from, as CLIENT LIST shows it.
  virtual std::string client_address(SessionId session) const {
    return "127.0.0.1:" + std::to_string(40'000 + session);
  }
  // Bytes of a request that is not whole yet, and what its session's largest argument makes the
  // server keep room for.
  struct QueryBuffer {
    std::int64_t unread = 0;
    std::int64_t reserved = 0;
  };
  virtual QueryBuffer query_buffer_of(SessionId) const { return {}; }
  // One-way delay of the next replication message from one node to another (integer table, seeded).
  virtual Duration replication_delay(history::NodeId from, history::NodeId to) = 0;
  // The server that an address leads to; null: there is none.
  virtual RedisServer* find_server(const NodeAddress&) { return nullptr; }
  // By which a sentinel reaches others, as node_actor() of its node; null: it reaches nobody.
  virtual Network* network() { return nullptr; }
};

class RedisServer final : public Node {
 public:
  RedisServer(Kernel& kernel, ServerHost& host, ServerObserver& observer);
  ~RedisServer() override;
  RedisServer(const RedisServer&) = delete;
  RedisServer& operator=(const RedisServer&) = delete;

  // A fresh, empty, running master with a wall clock that reads `wall` at true time zero. Keeps
  // memory and compiled scripts of earlier runs.
  void reset(const ServerOptions& options, Clock wall);

  // -- clients. Allowed while running or paused (a frozen server's kernel accepts connections).
  SessionId open_session(history::ActorId client) override;
  void close_session(
      SessionId session) override;  // the client closed; what had arrived is still executed
  void receive(SessionId session,
               const Command& command) override;  // executed now, or queued while paused
  // So many commands are kept for the session until it need not wait any more, or (of all sessions)
  // until the server is free again. Redis keeps their bytes, up to client-query-buffer-limit.
  std::size_t queued_commands(SessionId session);
  const ClientLimits& client_limits(SessionId session);
  // For INFO: bytes that all clients have sent and taken, and one who was not let in.
  void count_traffic(std::size_t received, std::size_t sent);
  void count_rejection();

  // -- life
  bool running() const override;
  bool paused() const;
  void pause();
  void resume();               // queued commands run now, in order of arrival
  void crash(CrashKind kind);  // sessions are closed; memory is gone
  // Starts with this configuration, in the role of before, with a new run id. As real Redis: an
  // append-only server reads its AOF, any other the RDB file, when a former one has left it. It
  // does not start when its AOF is torn and it was told not to load such a file.
  void restart(Persistence persistence);
  // SIGTERM: saves when it has save points; waits for replicas that lag, up to shutdown-timeout.
  void terminate();
  void set_fsync_latency(Duration latency);  // a slow disk: fsync takes this long from now on
  void fail_saves(bool fail);                // RDB files can no longer be written
  // Of a stopped server: its append-only file loses this many bytes at its end (FID-P5).
  void truncate_aof(std::int64_t bytes);
  const std::string& run_id() const;
  const ServerOptions& options() const;

  // -- clocks. After any change of the wall clock the server recomputes when its keys die.
  const Clock& wall() const;
  void step_wall(Duration by);
  void set_wall_rate(std::int64_t ppm);
  void freeze_wall(bool frozen);

  // -- replication
  void replicate_from(
      RedisServer& master);  // REPLICAOF host port: partial or full resync, discards
  void promote();            // REPLICAOF NO ONE
  bool is_master() const;
  RedisServer* master() const;          // null for a master
  void hold_stream(bool held);          // at a replica: what its master sends is held back
  void hold_acks(bool held);            // at a replica: what it sends to its master is
  void hold_link(bool held);            // at a replica: both
  void break_replication(bool broken);  // at a replica: the link is down
  // The same of the link to `other`, whichever of them follows the other, or comes to.
  void hold_link(bool held, RedisServer& other);
  void break_replication(bool broken, RedisServer& other);
  bool master_link_up() const;  // a replica that is in step with its master's stream
  std::int64_t offset() const;
  int online_replicas() const;

  // -- faults
  // Clients (of `actor`, or all when 0) get this error for every command (for writes only) until
  // cleared by an empty text.
  void inject_error(history::ActorId actor, std::string text, bool writes_only);
  // From now on, or no longer: commands that take more memory are refused as beyond maxmemory.
  void set_out_of_memory(bool exhausted);
  void evict(std::string_view key);
  void flush();

  // -- for tests and proofs
  bool holds(std::string_view key, std::string_view value) const;  // alive by its own clock
  // The same of any database; the key may be a hash, too, whose only field that is.
  bool is_held_by(std::string_view holder, int database, std::string_view key) const;
  std::size_t keys() const;  // dead ones included (DBSIZE)
  std::size_t unexpired_keys() const;
  bool has(int database, std::string_view key) const;  // alive by its own clock
  // Of its TTL, by the server's clock; none or no such key: 0.
  Duration time_left(int database, std::string_view key) const;

 private:
  std::unique_ptr<redis::Instance> instance_;
};

}  // namespace holdfast::sim
