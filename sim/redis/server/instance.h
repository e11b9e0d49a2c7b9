// The implementation of RedisServer, comparable to `struct redisServer`. It owns the subsystems.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/redis/clients/blocked_clients.h"
#include "sim/redis/clients/client_limits.h"
#include "sim/redis/clients/client_pause.h"
#include "sim/redis/clients/idle_clients.h"
#include "sim/redis/clients/key_notifier.h"
#include "sim/redis/clients/keyspace_events.h"
#include "sim/redis/clients/monitors.h"
#include "sim/redis/clients/pubsub.h"
#include "sim/redis/clients/sessions.h"
#include "sim/redis/clients/tracking.h"
#include "sim/redis/clients/watches.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/persistence/disk.h"
#include "sim/redis/persistence/snapshot.h"
#include "sim/redis/replication/ack_waiters.h"
#include "sim/redis/replication/manual_failover.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/scripting/slow_script.h"
#include "sim/redis/server.h"
#include "sim/redis/server/configuration.h"
#include "sim/redis/server/injected_errors.h"
#include "sim/redis/server/memory.h"
#include "sim/redis/server/shutdown.h"
#include "sim/redis/server/timer.h"
#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

class Cluster;
class Sentinel;
void discard_transaction(Instance& server, SessionId session);

class Instance {
 public:
  Instance(Kernel& kernel, ServerHost& host, ServerObserver& observer, RedisServer& facade);
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;
  ~Instance();

  void reset(const ServerOptions& options, Clock wall);

  // -- Subsystems
  Kernel& kernel() { return kernel_; }
  ServerHost& host() { return host_; }
  RedisServer& facade() { return facade_; }
  Propagation& propagation() { return propagation_; }
  Dataset& data() { return data_; }
  Disk& disk() { return disk_; }
  Replication& replication() { return replication_; }
  AckWaiters& ack_waiters() { return ack_waiters_; }
  ScriptEngine& scripts() { return scripts_; }
  Sessions& sessions() { return sessions_; }
  InjectedErrors& injected_errors() { return injected_errors_; }
  PubSub& pubsub() { return pubsub_; }
  KeyspaceEvents& keyspace_events() { return keyspace_events_; }
  Watches& watches() { return watches_; }
  Tracking& tracking() { return tracking_; }
  BlockedClients& blocked_clients() { return blocked_clients_; }
  KeyNotifier& key_notifier() { return key_notifier_; }
  ClientPause& client_pause() { return pause_; }
  Memory& memory() { return memory_; }
  Monitors& monitors() { return monitors_; }
  ManualFailover& manual_failover() { return manual_failover_; }
  Configuration& config() { return config_; }
  Cluster* cluster() { return cluster_.get(); }  // Null unless in cluster mode.
  ServerObserver& observer() { return observer_; }
  Sentinel* sentinel() { return sentinel_.get(); }  // Null unless in Sentinel mode.
  Shutdown& shutdown() { return shutdown_; }
  const ServerOptions& options() const { return options_; }
  const VersionTraits& version() const { return *version_; }
  // Returns `spec`, or null if the simulated version does not have that command.
  const CommandSpec* if_supported(const CommandSpec* spec) const {
    return spec == nullptr || (spec->flags & version_->missing_commands) != 0 ? nullptr : spec;
  }
  const std::string& run_id() const { return run_id_; }
  SimTime started() const { return started_; }
  // Returns the time of the first serverCron run later than `after`, at the default hz of 10.
  SimTime next_cron_tick(SimTime after) const {
    return next_tick(started_, std::chrono::milliseconds(100), after);
  }
  // Returns the uptime for INFO. Like Redis, it subtracts whole seconds and may be 1 s too high.
  std::chrono::seconds uptime() const;

  // -- Clients
  SessionId open_session(history::ActorId client);
  void close_session(SessionId session);
  void receive(SessionId session, const Command& command);
  Reply administer(const Command& command);
  std::size_t queued_commands(SessionId session) {
    return sessions_[session].queued_commands.size() + sessions_.arrivals();
  }
  void reply(SessionId session, Reply&& result) {
    send_to_client(session, std::move(result), false);
  }
  void push(SessionId session, Reply&& message);  // Sends an out-of-band message.
  // Appends pushes for the current client to `sink`, the reply array of its EXEC. Null ends this.
  void redirect_pushes_to(std::vector<Reply>* sink) { push_sink_ = sink; }
  // Sends `result` to a blocked client, then runs the commands that it sent while blocked.
  void unblock(SessionId session, Reply&& result);
  void release(SessionId session);          // Unblocks without a reply, after CLIENT PAUSE.
  void force_unblocked(SessionId session);  // Sends an UNBLOCKED error and disconnects.
  // Unblocks a client with `result`, or as a timeout if it is nil. Returns false if not blocked.
  bool end_wait(SessionId session, const Reply& result);
  void end_overdue_waits();
  // Removes the key if it has expired, like Redis's expireIfNeeded().
  void expire_if_needed(int database, std::string_view key);
  // Executes the command of a client whose key has become ready, and unblocks the client.
  void serve_blocked_client(SessionId session, const CommandSpec& spec, const Command& command);
  void disconnect(SessionId session);
  void reset_connection(SessionId session);                       // Implements RESET.
  SessionId running_session() const { return running_session_; }  // 0 between commands.
  const Command* running_command() const { return running_command_; }
  bool processing_unblocked() const { return processing_unblocked_ || serving_; }

  // -- Lifecycle
  bool running() const { return running_; }
  bool paused() const { return paused_; }
  void wait_for_disk();  // Stalls for the fsync of changes that no client command made.
  // Returns true if the server is down, paused, waiting for fsync or inside a long script.
  bool busy() const { return !running_ || paused_ || stalled_ || slow_.suspended; }
  // Returns true if a command would get a reply now, even if only a BUSY error.
  bool accepts_commands() const { return !busy() || (busy_with_script() && !paused_); }
  // Returns true while a script is suspended, but not during a DEBUG SLEEP inside EXEC.
  bool in_slow_script() const { return slow_.suspended && scripts_.is_running(); }
  SimTime script_start_time() const { return slow_.start_time; }
  bool busy_with_script() const { return in_slow_script() && slow_.busy; }
  // Returns true if the current command runs while another client's script or EXEC is suspended.
  bool interrupts_script() const { return slow_.suspended && !slow_.stack.is_running(); }
  void pause();
  void resume();
  void crash(CrashKind kind);
  void reset_statistics();  // Resets the INFO counters, on CONFIG RESETSTAT and on restart.
  void restart(Persistence mode);
  void shut_down();  // Exits after the current command.
  // Replies LOADING for `time`, to model the cost of a load. Does nothing if `time` is under 1 ms.
  void begin_loading(Duration time);
  bool loading() const { return loading_; }

  // -- Dataset
  void evict(std::string_view key, int database = 0);
  void flush();
  std::size_t keys();

  void copy_to(Snapshot& snapshot);
  void load(const Snapshot& snapshot);  // The dataset must be empty.

  void before_clock_change();
  void clock_changed();  // Reschedules timeouts after a wall clock jump, freeze or rate change.
  // Recomputes slow_path_. Call it after changing any state that the admission checks read.
  void update_slow_path();
  // Handles REPLICAOF to an address without a server: the link to the master stays down.
  void replicate_from_unreachable(const NodeAddress& address);
  void apply_configuration();
  const ClientLimits& client_limits(SessionId session);
  bool is_read_only() const;
  bool lacks_replicas();
  std::string_view disk_error();  // Returns the MISCONF error after a failed save, otherwise "".
  bool is_stale();                // The master link is down and replica-serve-stale-data is off.
  // Blocks the server for `time`, for DEBUG SLEEP.
  void sleep(Duration time);

  // -- Transactions, scripts and replay
  // Executes one queued command of the current EXEC. `reply` must be empty.
  void run_queued(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // Executes a redis.call(). `reply` must be empty. Returns false if the command was rejected.
  bool call_from_script(const Command& command, bool read_only, Reply& reply);
  // Suspends the current script for the time that `new_steps` take. `steps` is the total so far.
  // Returns false if the script does not have its own stack, and therefore cannot be suspended.
  bool advance_script_time(std::uint64_t steps, std::uint64_t new_steps);
  bool kill_script();  // Implements SCRIPT KILL. Returns false if the script has written data.
  // Lets scripts call DEBUG SLEEP, for DEBUG SET-DISABLE-DENY-SCRIPTS. Redis permits every
  // `noscript` command then, but SCRIPT FLUSH, for example, would free the running script.
  void allow_sleep_in_scripts(bool allowed) { scripts_may_sleep_ = allowed; }
  // Applies a command from the master or the AOF to `database`. A SELECT updates `database`.
  void replay(const Command& command, int& database);

 private:
  struct ObservedKey {  // The state of an observed key before the current command.
    Entry* entry = nullptr;
    std::int64_t deadline = -1;
    std::string value;
  };

  std::chrono::seconds wall_second() const;

  enum class Admission : std::uint8_t { runs, replied, held };
  struct PendingReply {
    SessionId session = 0;
    Reply text;
    bool is_push = false;
  };

  void dispatch(SessionId session, const Command& command);
  std::string unknown_command_error(const Command& command) const;
  Admission admit(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  std::string rejection(const Session& session, const CommandSpec& spec, const Command& command);
  Reply reject(SessionId session, const CommandSpec* spec, std::string_view error);
  std::string_view script_rejection(const CommandSpec& spec, const Command& command);
  std::string_view script_write_rejection(const CommandSpec& spec);
  bool execute(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  void run(Execution& execution);
  void complete_command(SessionId session, bool deferred, Reply&& result);
  void finish(SessionId session, Reply&& result);
  void after_command(SessionId session);
  void serve_blocked_clients();
  void finish_stall();
  void process_unblocked_clients();
  void reset_cluster();
  void track_read_keys(const Execution& execution);
  void end_session(SessionId session);
  void reset_client_state();
  void send_to_client(SessionId session, Reply&& text, bool is_push);
  void flush_pending_replies();
  void flush_withheld_replies();
  void capture_observed_keys(const CommandSpec& spec, const Command& command);
  void capture_observed_key(std::string_view key);
  void notify_command_ended(const Execution& execution);
  void notify_observed_keys(const Command& command);
  void process_session_queue(SessionId session);
  void drain();
  void stall(Duration duration);
  void resume_active_expiry();  // Does nothing while the server is still busy.
  static void on_loaded(void* self, std::uint64_t generation);
  // -- Long-running scripts, implemented in sim/redis/scripting
  bool may_run_long(SessionId session, const CommandSpec& spec, const Command& command);
  void run_suspendable(SessionId session, const CommandSpec& spec, const Command& command);
  static void suspendable_main(void* self);
  void suspend_for(Duration time);
  void await_step();
  std::optional<SimTime> busy_from() const;
  static void on_script_step(void* self, std::uint64_t generation);
  void step_script();
  void end_slow_script();
  void abandon_script();
  static void on_shutdown(void* self, std::uint64_t generation);
  static void on_stall_over(void* self, std::uint64_t generation);

  Kernel& kernel_;
  ServerHost& host_;
  ServerObserver& observer_;
  RedisServer& facade_;
  ServerOptions options_;
  const VersionTraits* version_ = &traits_of(RedisVersion::redis_7_0);
  Propagation propagation_;
  Dataset data_;
  Disk disk_;
  Replication replication_;
  AckWaiters ack_waiters_;
  ScriptEngine scripts_;
  Sessions sessions_;
  InjectedErrors injected_errors_;
  Configuration config_;
  ClientLimits limits_;
  ClientLimits unauthenticated_limits_;
  PubSub pubsub_;
  KeyspaceEvents keyspace_events_;
  Watches watches_;
  Tracking tracking_;
  BlockedClients blocked_clients_;
  KeyNotifier key_notifier_;
  Monitors monitors_;
  ClientPause pause_;
  Memory memory_;
  std::unique_ptr<Cluster> cluster_;
  ManualFailover manual_failover_;
  std::unique_ptr<Sentinel> sentinel_;
  IdleClients idle_;
  Shutdown shutdown_;
  SlowScript slow_;
  std::unique_ptr<RedisServer> unreachable_master_;  // A placeholder that never runs.
  bool slow_path_ = false;  // If false, sessions without mode flags skip the admission checks.
  SessionId running_session_ = 0;
  const Command* running_command_ = nullptr;
  std::vector<Reply>* push_sink_ = nullptr;
  std::vector<SessionId> unblocked_;  // Unblocked sessions whose queued commands have yet to run.
  bool serving_ = false;
  bool processing_unblocked_ = false;
  bool scripts_may_sleep_ = false;
  bool script_reads_ = false;  // The current script has called a read command.
  std::string run_id_;
  SimTime started_{};
  std::chrono::seconds start_second_{};  // The wall clock time at startup.
  std::uint64_t generation_ = 0;  // Incremented on reset and crash, to invalidate pending events.
  std::uint32_t starts_ = 0;
  bool running_ = false;
  bool paused_ = false;
  bool loading_ = false;
  bool stalled_ = false;   // The server is blocked in fsync or DEBUG SLEEP.
  bool sleeping_ = false;  // The stall is a DEBUG SLEEP; blocked clients are served afterwards.
  Duration pending_sleep_{};
  // Set during a long script or EXEC. Output is buffered until it ends or the server turns BUSY.
  bool withholding_replies_ = false;
  std::vector<PendingReply> pending_replies_;  // Output buffered during a stall or script.
  std::vector<ObservedKey> observed_keys_;     // Only the first observed_key_count_ are valid.
  std::size_t observed_key_count_ = 0;
  Reply scratch_;
};

}  // namespace holdfast::sim::redis
