// Instance: one simulated redis-server process: its parts, its life, and how a command runs through
// them.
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
#include "sim/redis/clients/monitors.h"
#include "sim/redis/clients/pubsub.h"
#include "sim/redis/clients/sessions.h"
#include "sim/redis/clients/tracking.h"
#include "sim/redis/clients/watches.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/commands/command_statistics.h"
#include "sim/redis/keys/dataset.h"
#include "sim/redis/keys/key_interest.h"
#include "sim/redis/keys/keyspace_events.h"
#include "sim/redis/persistence/disk.h"
#include "sim/redis/persistence/snapshot.h"
#include "sim/redis/replication/ack_waiters.h"
#include "sim/redis/replication/manual_failover.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/scripting/scripting.h"
#include "sim/redis/scripting/slow_script.h"
#include "sim/redis/server.h"
#include "sim/redis/server/configuration.h"
#include "sim/redis/server/injected_errors.h"
#include "sim/redis/server/memory.h"
#include "sim/redis/server/shutdown.h"

namespace holdfast::sim::redis {

class Cluster;
class Instance;
class Sentinel;
void discard_transaction(Instance& server, SessionId session);

class Instance {
 public:
  Instance(Kernel& kernel, ServerHost& host, ServerObserver& observer, RedisServer& facade);
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;
  ~Instance();

  void reset(const ServerOptions& options, Clock wall);

  // -- parts, for each other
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
  CommandStatistics& statistics() { return statistics_; }
  InjectedErrors& injected_errors() { return injected_errors_; }
  PubSub& pubsub() { return pubsub_; }
  KeyspaceEvents& keyspace_events() { return keyspace_events_; }
  Watches& watches() { return watches_; }
  Tracking& tracking() { return tracking_; }
  BlockedClients& blocked_clients() { return blocked_clients_; }
  KeyInterest& interest() { return interest_; }
  ClientPause& client_pause() { return pause_; }
  Memory& memory() { return memory_; }
  Monitors& monitors() { return monitors_; }
  ManualFailover& manual_failover() { return manual_failover_; }
  Configuration& config() { return config_; }
  Cluster* cluster() { return cluster_.get(); }  // null: it is no node of one
  ServerObserver& observer() { return observer_; }
  Sentinel* sentinel() { return sentinel_.get(); }  // null: it is none
  Shutdown& shutdown() { return shutdown_; }
  const ServerOptions& options() const { return options_; }
  const VersionTraits& version() const { return *version_; }
  // Null when this version has no such command.
  const CommandSpec* if_supported(const CommandSpec* spec) const {
    return spec == nullptr || (spec->flags & version_->missing_commands) != 0 ? nullptr : spec;
  }
  const std::string& run_id() const { return run_id_; }
  SimTime started() const { return started_; }
  // As INFO tells it: from the wall clock's second of the start to its present one, which is up to
  // a second more than it was up.
  std::chrono::seconds uptime() const;

  // -- clients
  SessionId open_session(history::ActorId client);
  void close_session(SessionId session);
  void receive(SessionId session, const Command& command);
  std::size_t queued_commands(SessionId session) {
    return sessions_[session].queued_commands.size() + sessions_.arrivals();
  }
  void reply(SessionId session, Reply&& result) {
    send_to_client(session, std::move(result), false);
  }
  void push(SessionId session, Reply&& message);  // beside the answers to its commands
  // The running client's EXEC: what it is told meanwhile stands among the answers. Null: no longer.
  void redirect_pushes_to(std::vector<Reply>* sink) { push_sink_ = sink; }
  // Its wait is over: the answer, then the session's next commands run.
  void unblock(SessionId session, Reply&& result);
  void release(SessionId session);          // the same without an answer: CLIENT PAUSE
  void force_unblocked(SessionId session);  // FID-R13: an error, and the connection is closed
  // CLIENT UNBLOCK; a nil answer is that of the timeout. False: it does not wait.
  bool end_wait(SessionId session, const Reply& result);
  void end_overdue_waits();
  // A dead key is removed now, as when a command finds it.
  void expire_if_needed(int database, std::string_view key);
  // What a client that waited for a key executes now.
  void serve_blocked_client(SessionId session, const CommandSpec& spec, const Command& command);
  void disconnect(SessionId session);                             // by the server
  void reset_connection(SessionId session);                       // as just connected (RESET)
  SessionId running_session() const { return running_session_; }  // 0: none
  const Command* running_command() const { return running_command_; }
  bool processing_unblocked() const {
    return processing_unblocked_ || serving_;
  }  // what follows from a command goes on

  // -- life
  bool running() const { return running_; }
  bool paused() const { return paused_; }
  void wait_for_disk();  // for what changed, when no client's command does so
  // It executes nothing now: stopped, frozen, waiting for its disk, or in the middle of a script.
  bool busy() const { return !running_ || paused_ || stalled_ || slow_.suspended; }
  // Clients are answered, if only by BUSY.
  bool accepts_commands() const { return !busy() || (busy_with_script() && !paused_); }
  // Not for what an EXEC does before and after it, as to sleep.
  bool in_slow_script() const { return slow_.suspended && scripts_.runs(); }
  SimTime script_start_time() const { return slow_.begun; }                 // of that script
  bool busy_with_script() const { return in_slow_script() && slow_.busy; }  // FID-L12
  // What runs now is served in the middle of another client's script, or EXEC.
  bool interrupts_script() const { return slow_.suspended && !slow_.stack.at_work(); }
  void pause();
  void resume();
  void crash(CrashKind kind);
  void reset_statistics();  // what INFO counts: CONFIG RESETSTAT, and a new process
  void restart(Persistence mode);
  void shut_down();  // when the running command is over
  // The data are there; so long it answers LOADING (FID-R16). Nothing when that is under 1 ms.
  void begin_loading(Duration time);
  bool loading() const { return loading_; }

  // -- the operator
  void evict(std::string_view key, int database = 0);  // a live key goes (FID-X14)
  void flush();
  std::size_t keys();

  // -- all that an RDB file holds
  void copy_to(Snapshot& snapshot);
  void load(const Snapshot& snapshot);  // into the empty server

  void before_clock_change();  // it is about to be
  void clock_changed();        // the wall clock was stepped, frozen or bent
  // Something that makes this server more than a plain master may have changed.
  void update_slow_path();
  // REPLICAOF with an address where no server is: a replica whose master never answers.
  void replicate_from_unreachable(const NodeAddress& address);
  void apply_configuration();
  const ClientLimits& client_limits(SessionId session);
  bool is_read_only() const;  // a replica, which takes no writes but its master's
  bool lacks_replicas();
  std::string_view disk_error();  // MISCONF, or empty
  bool is_stale();                // it has lost its master, and is not to answer for it
  // The running command keeps the server busy for so long (DEBUG SLEEP).
  void sleep(Duration time);

  // -- commands inside other things
  // A command of the running EXEC. The reply must be empty.
  void run_queued(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // A command of a running script. The reply must be empty.
  // False: it was refused, and did not run.
  bool call_from_script(const Command& command, bool read_only, Reply& reply);
  // For the running script: `new_steps` steps are over, `steps` in all; virtual time goes by.
  void advance_script_time(std::uint64_t steps, std::uint64_t new_steps);
  bool kill_script();  // false: it has written
  // DEBUG SET-DISABLE-DENY-SCRIPTS: scripts may call what they may not otherwise.
  void allow_all_in_scripts(bool allowed) { scripts_unrestricted_ = allowed; }
  // One unit of the master's stream or of the append-only file.
  // `database` is the one that it is about; a SELECT changes it.
  void replay(const Command& command, int& database);

 private:
  struct ObservedKey {  // a watched key that the running command names, as it was before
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
  void stall(Duration for_time);
  void resume_active_expiry();  // unless something else keeps it from that
  static void on_loaded(void* self, std::uint64_t generation);
  // -- slow_scripts.cc
  bool may_last(SessionId session, const CommandSpec& spec, const Command& command);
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
  CommandStatistics statistics_;
  InjectedErrors injected_errors_;
  Configuration config_;
  ClientLimits limits_;
  ClientLimits unauthenticated_limits_;
  PubSub pubsub_;
  KeyspaceEvents keyspace_events_;
  Watches watches_;
  Tracking tracking_;
  BlockedClients blocked_clients_;
  KeyInterest interest_;
  Monitors monitors_;
  ClientPause pause_;
  Memory memory_;
  std::unique_ptr<Cluster> cluster_;
  ManualFailover manual_failover_;
  std::unique_ptr<Sentinel> sentinel_;
  IdleClients idle_;
  Shutdown shutdown_;
  SlowScript slow_;
  std::unique_ptr<RedisServer> unreachable_master_;  // never runs
  bool slow_path_ = false;  // not 0: more than a plain master (update_slow_path())
  SessionId running_session_ = 0;
  const Command* running_command_ = nullptr;
  std::vector<Reply>* push_sink_ = nullptr;
  std::vector<SessionId>
      unblocked_;  // their waits are over; what they had sent meanwhile is to run
  bool serving_ = false;
  bool processing_unblocked_ = false;
  bool scripts_unrestricted_ = false;
  bool script_reads_ = false;  // the running script has called a command that reads
  std::string run_id_;
  SimTime started_{};
  std::chrono::seconds start_second_{};  // of the wall clock
  std::uint64_t generation_ = 0;         // tells events of this run from those of an earlier one
  std::uint32_t starts_ = 0;
  bool running_ = false;
  bool paused_ = false;
  bool loading_ = false;
  bool stalled_ = false;   // in fsync, or asleep
  bool sleeping_ = false;  // DEBUG SLEEP: who waits for a key is served when it is over
  Duration pending_sleep_{};
  // In the middle of a script, or EXEC, that may take time: others are told at its end, or when
  // they are told BUSY.
  bool withholding_replies_ = false;
  std::vector<PendingReply> pending_replies_;  // while stalled, or withheld
  std::vector<ObservedKey> observed_keys_;     // the first observed_key_count_ are in use
  std::size_t observed_key_count_ = 0;
  Reply scratch_;
};

}  // namespace holdfast::sim::redis
