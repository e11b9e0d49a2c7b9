// The implementation of RedisServer, comparable to `struct redisServer`. It owns the subsystems,
// starts and stops them together, and executes commands. The Dispatcher decides when they run.
#pragma once

#include <memory>

#include "sim/redis/clients/client_pause.h"
#include "sim/redis/clients/idle_clients.h"
#include "sim/redis/clients/key_notifier.h"
#include "sim/redis/clients/monitors.h"
#include "sim/redis/clients/pubsub.h"
#include "sim/redis/persistence/disk.h"
#include "sim/redis/replication/ack_waiters.h"
#include "sim/redis/replication/manual_failover.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/server.h"
#include "sim/redis/server/admission.h"
#include "sim/redis/server/dispatcher.h"
#include "sim/redis/server/shutdown.h"

namespace holdfast::sim::redis {

class Cluster;
class Sentinel;

class Instance {
 public:
  Instance(Kernel& kernel, ServerHost& host, ServerObserver& observer);
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;
  ~Instance();

  // -- Subsystems
  ServerProcess& process() { return process_; }
  Configuration& config() { return config_; }
  Dataset& data() { return data_; }
  Sessions& sessions() { return sessions_; }
  Replies& replies() { return replies_; }
  PubSub& pubsub() { return pubsub_; }
  Watches& watches() { return watches_; }
  Tracking& tracking() { return tracking_; }
  BlockedClients& blocked_clients() { return blocked_clients_; }
  Monitors& monitors() { return monitors_; }
  Memory& memory() { return memory_; }
  KeyNotifier& key_notifier() { return key_notifier_; }
  SlowScript& slow_script() { return slow_; }
  ScriptEngine& scripts() { return scripts_; }
  Disk& disk() { return disk_; }
  Replication& replication() { return replication_; }
  AckWaiters& ack_waiters() { return ack_waiters_; }
  ManualFailover& manual_failover() { return manual_failover_; }
  ClientPause& client_pause() { return pause_; }
  IdleClients& idle_clients() { return idle_; }
  Shutdown& shutdown() { return shutdown_; }
  Admission& admission() { return admission_; }
  Dispatcher& dispatcher() { return dispatcher_; }
  Cluster* cluster() { return cluster_.get(); }     // Null unless in cluster mode.
  Sentinel* sentinel() { return sentinel_.get(); }  // Null unless in Sentinel mode.

  // -- Command execution (instance.cc). Each `reply` must be empty.
  // Executes and propagates an admitted command. Returns false if the client has no reply yet.
  bool execute(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // Executes one queued command of the current EXEC.
  void run_queued(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // Executes a redis.call(). Returns false if the command was rejected.
  bool call_from_script(const Command& command, Reply& reply);
  // Applies a command from the master or the AOF to `database`. A SELECT updates `database`.
  void replay(const Command& command, int& database);

  // -- Lifecycle (lifecycle.cc). RedisServer documents the functions that it also has.
  void reset(const ServerOptions& options, Clock wall);
  void apply_configuration();
  void reset_statistics();  // Resets the INFO counters, on CONFIG RESETSTAT and on restart.
  void pause();
  void resume();
  void crash(CrashKind kind);
  void restart(Persistence mode);
  bool has_data_from_before_crash() const;
  void shut_down();  // Exits after the current command.
  // Replies LOADING for `time`, to model the cost of a load. Does nothing if `time` is under 1 ms.
  void begin_loading(Duration time);
  void clock_changed();  // Reschedules timeouts after a wall clock jump, freeze or rate change.

  // -- Changes that no command makes (lifecycle.cc)
  void evict(std::string_view key, int database = 0);
  void evict_if_needed();  // Evicts keys until the usage fits maxmemory or no key is eligible.
  void flush();

 private:
  void run(Execution& execution);
  void log_nested(const Execution& execution);
  void reset_client_state();
  void abandon_script();
  static void on_loaded(void* self, std::uint64_t generation);
  static void on_shutdown(void* self, std::uint64_t generation);

  // Each of these subsystems uses only subsystems that are declared before it.
  ServerProcess process_;
  Configuration config_;
  Dataset data_;
  ObservedKeys observed_;
  Backlog backlog_;
  Sessions sessions_;
  Replies replies_{process_, sessions_};
  PubSub pubsub_{sessions_, replies_};
  KeyspaceEvents keyspace_events_{pubsub_};
  Watches watches_{sessions_, data_};
  Tracking tracking_{config_, data_, sessions_, replies_};
  BlockedClients blocked_clients_;
  Monitors monitors_{data_, sessions_, replies_};
  Memory memory_{config_, data_, sessions_};
  KeyNotifier key_notifier_{
      data_, sessions_, watches_, tracking_, blocked_clients_, keyspace_events_, memory_};
  SlowScript slow_{process_, config_, data_, sessions_, replies_, observed_};
  ScriptEngine scripts_{process_, data_, memory_, slow_};
  Disk disk_{process_, config_, data_, scripts_, backlog_};
  std::unique_ptr<Sentinel> sentinel_;

  // These subsystems depend on each other, and therefore get the whole Instance. For example, an
  // ACK from a replica unblocks a client, whose queued commands then write to that replica.
  Replication replication_{*this, process_, backlog_};
  AckWaiters ack_waiters_{*this, process_};
  ManualFailover manual_failover_{*this, process_};
  ClientPause pause_{*this, process_};
  IdleClients idle_{*this, process_};
  Shutdown shutdown_{*this, process_};
  Admission admission_{*this};
  Dispatcher dispatcher_{*this, process_, sessions_};
  std::unique_ptr<Cluster> cluster_;

  Databases data_at_crash_;
};

}  // namespace holdfast::sim::redis
