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

#include "sim/redis/clients/client_limits.h"
#include "sim/redis/clients/client_pause.h"
#include "sim/redis/clients/idle_clients.h"
#include "sim/redis/clients/key_waiting.h"
#include "sim/redis/clients/monitors.h"
#include "sim/redis/clients/pubsub.h"
#include "sim/redis/clients/sessions.h"
#include "sim/redis/clients/tracking.h"
#include "sim/redis/clients/watches.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/commands/command_statistics.h"
#include "sim/redis/configuration.h"
#include "sim/redis/disk.h"
#include "sim/redis/injected_errors.h"
#include "sim/redis/keys/dataset.h"
#include "sim/redis/keys/key_interest.h"
#include "sim/redis/keys/keyspace_events.h"
#include "sim/redis/memory.h"
#include "sim/redis/replication/manual_failover.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/replication/replication.h"
#include "sim/redis/replication/waiting.h"
#include "sim/redis/scripting/scripting.h"
#include "sim/redis/scripting/slow_script.h"
#include "sim/redis/server.h"
#include "sim/redis/shutdown.h"
#include "sim/redis/snapshot.h"

namespace holdfast::sim::redis {

class Cluster;
class Instance;
class Sentinel;
void discard_transaction(Instance& server, SessionId session);

class Instance {
 public:
  Instance(Kernel& kernel, ServerHost& host, ServerWatcher& watcher, RedisServer& facade);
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
  Waiting& waiting() { return waiting_; }
  ScriptEngine& scripts() { return scripts_; }
  Sessions& sessions() { return sessions_; }
  CommandStatistics& statistics() { return statistics_; }
  InjectedErrors& injected_errors() { return injected_errors_; }
  PubSub& pubsub() { return pubsub_; }
  KeyspaceEvents& keyspace_events() { return keyspace_events_; }
  Watches& watches() { return watches_; }
  Tracking& tracking() { return tracking_; }
  KeyWaiting& key_waiting() { return key_waiting_; }
  KeyInterest& interest() { return interest_; }
  ClientPause& pausing() { return pause_; }
  Memory& memory() { return memory_; }
  Monitors& monitors() { return monitors_; }
  ManualFailover& manual_failover() { return manual_failover_; }
  Configuration& config() { return config_; }
  Cluster* cluster() { return cluster_.get(); }  // null: it is no node of one
  ServerWatcher& watcher() { return watcher_; }
  Sentinel* sentinel() { return sentinel_.get(); }  // null: it is none
  Shutdown& shutdown() { return shutdown_; }
  const ServerOptions& options() const { return options_; }
  const VersionTraits& version() const { return *version_; }
  // Null when this version has no such command.
  const CommandSpec* known(const CommandSpec* spec) const {
    return spec == nullptr || (spec->flags & version_->lacks) != 0 ? nullptr : spec;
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
  std::size_t commands_kept(SessionId session) {
    return sessions_[session].behind.size() + sessions_.arrivals();
  }
  void reply(SessionId session, Reply&& answer) { say(session, std::move(answer), false); }
  void push(SessionId session, Reply&& message);  // beside the answers to its commands
  // The running client's EXEC: what it is told meanwhile stands among the answers. Null: no longer.
  void tell_among(std::vector<Reply>* answers) { answers_ = answers; }
  // Its wait is over: the answer, then the session's next commands run.
  void unblock(SessionId session, Reply&& answer);
  void release(SessionId session);          // the same without an answer: CLIENT PAUSE
  void force_unblocked(SessionId session);  // FID-R13: an error, and the connection is closed
  // CLIENT UNBLOCK; a nil answer is that of the timeout. False: it does not wait.
  bool end_wait(SessionId session, const Reply& answer);
  void end_overdue_waits();
  // A dead key is removed now, as when a command finds it.
  void remove_if_dead(int database, std::string_view key);
  // What a client that waited for a key executes now.
  void serve_waiter(SessionId session, const CommandSpec& spec, const Command& command);
  void disconnect(SessionId session);                             // by the server
  void make_plain(SessionId session);                             // as just connected (RESET)
  SessionId running_session() const { return running_session_; }  // 0: none
  const Command* running_command() const { return running_command_; }
  bool settling() const { return settling_ || serving_; }  // what follows from a command goes on

  // -- life
  bool running() const { return running_; }
  bool paused() const { return paused_; }
  void wait_for_disk();  // for what changed, when no client's command does so
  // It executes nothing now: stopped, frozen, waiting for its disk, or in the middle of a script.
  bool busy() const { return !running_ || paused_ || stalled_ || slow_.suspended; }
  // Clients are answered, if only by BUSY.
  bool serves() const { return !busy() || (busy_with_script() && !paused_); }
  // Not for what an EXEC does before and after it, as to sleep.
  bool in_slow_script() const { return slow_.suspended && scripts_.runs(); }
  SimTime script_begun() const { return slow_.begun; }                      // of that script
  bool busy_with_script() const { return in_slow_script() && slow_.busy; }  // FID-L12
  // What runs now is served in the middle of another client's script, or EXEC.
  bool amid_script() const { return slow_.suspended && !slow_.stack.at_work(); }
  void pause();
  void resume();
  void crash(CrashKind kind);
  void forget_statistics();  // what INFO counts: CONFIG RESETSTAT, and a new process
  void restart(Persistence mode);
  void shut_down();  // when the running command is over
  // The data are there; so long it answers LOADING (FID-R16). Nothing when that is under 1 ms.
  void load_takes(Duration time);
  bool loading() const { return loading_; }

  // -- the operator
  void evict(std::string_view key, int database = 0);  // a live key goes (FID-X14)
  void flush();
  std::size_t keys();

  // -- all that an RDB file holds
  void copy_to(Snapshot& snapshot);
  void load(const Snapshot& snapshot);  // into the empty server

  void clock_changes();  // it is about to be
  void clock_changed();  // the wall clock was stepped, frozen or bent
  // Something that makes this server more than a plain master may have changed.
  void review();
  // REPLICAOF with an address where no server is: a replica whose master never answers.
  void follow_nobody(const NodeAddress& address);
  void apply_configuration();
  const ClientLimits& client_limits(SessionId session);
  bool is_read_only() const;  // a replica, which takes no writes but its master's
  bool lacks_replicas();
  std::string_view disk_refusal();  // MISCONF, or empty
  bool is_stale();                  // it has lost its master, and is not to answer for it
  // The running command keeps the server busy for so long (DEBUG SLEEP).
  void sleep(Duration time);

  // -- commands inside other things
  // A command of the running EXEC. The reply must be empty.
  void run_queued(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // A command of a running script. The reply must be empty.
  // False: it was refused, and did not run.
  bool call_from_script(const Command& command, bool read_only, Reply& reply);
  // For the running script: `so_many` steps are over, `steps` in all; virtual time goes by.
  void let_time_pass(std::uint64_t steps, std::uint64_t so_many);
  bool kill_script();  // false: it has written
  // DEBUG SET-DISABLE-DENY-SCRIPTS: scripts may call what they may not otherwise.
  void allow_all_in_scripts(bool allowed) { scripts_call_all_ = allowed; }
  // One unit of the master's stream or of the append-only file.
  // `database` is the one that it is about; a SELECT changes it.
  void replay(const Command& command, int& database);

 private:
  struct Named {  // a watched key that the running command names, as it was before
    Entry* entry = nullptr;
    std::int64_t deadline = -1;
    std::string value;
  };

  std::chrono::seconds wall_second() const;

  enum class Admission : std::uint8_t { runs, answered, held };
  struct Saying {
    SessionId session = 0;
    Reply text;
    bool is_push = false;
  };

  void dispatch(SessionId session, const Command& command);
  std::string unknown(const Command& command) const;
  Admission admit(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  std::string refusal(const Session& session, const CommandSpec& spec, const Command& command);
  Reply refuse(SessionId session, const CommandSpec* spec, std::string_view error);
  std::string_view script_refusal(const CommandSpec& spec, const Command& command);
  std::string_view write_refusal_in_script(const CommandSpec& spec);
  bool execute(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  void run(Execution& execution);
  void conclude(SessionId session, bool deferred, Reply&& answer);
  void finish(SessionId session, Reply&& answer);
  void after_command(SessionId session);
  void serve_waiting();
  void end_silence();
  void settle();
  void reset_cluster();
  void remember_keys(const Execution& execution);
  void end_session(SessionId session);
  void forget_connections();
  void say(SessionId session, Reply&& text, bool is_push);
  void say_unsaid();
  void tell_withheld();
  void note_named_keys(const CommandSpec& spec, const Command& command);
  void note_named_key(std::string_view key);
  void tell_ended(const Execution& execution);
  void tell_executed(const Command& command);
  void run_behind(SessionId session);
  void drain();
  void stall(Duration for_time);
  void sweep_again();  // unless something else keeps it from that
  static void on_loaded(void* self, std::uint64_t run);
  // -- slow_scripts.cc
  bool may_last(SessionId session, const CommandSpec& spec, const Command& command);
  void run_slowly(SessionId session, const CommandSpec& spec, const Command& command);
  static void work_slowly(void* self);
  void suspend_for(Duration time);
  void await_step();
  std::optional<SimTime> busy_from() const;
  static void on_script_step(void* self, std::uint64_t run);
  void step_script();
  void end_slow_script();
  void abandon_script();
  static void on_shutdown(void* self, std::uint64_t run);
  static void on_stall_over(void* self, std::uint64_t run);

  Kernel& kernel_;
  ServerHost& host_;
  ServerWatcher& watcher_;
  RedisServer& facade_;
  ServerOptions options_;
  const VersionTraits* version_ = &traits_of(RedisVersion::redis_7_0);
  Propagation propagation_;
  Dataset data_;
  Disk disk_;
  Replication replication_;
  Waiting waiting_;
  ScriptEngine scripts_;
  Sessions sessions_;
  CommandStatistics statistics_;
  InjectedErrors injected_errors_;
  Configuration config_;
  ClientLimits limits_;
  ClientLimits limits_of_strangers_;
  PubSub pubsub_;
  KeyspaceEvents keyspace_events_;
  Watches watches_;
  Tracking tracking_;
  KeyWaiting key_waiting_;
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
  std::unique_ptr<RedisServer> absent_master_;  // never runs
  std::uint32_t concerns_ = 0;                  // not 0: more than a plain master (review())
  SessionId running_session_ = 0;
  const Command* running_command_ = nullptr;
  std::vector<Reply>* answers_ = nullptr;
  std::vector<SessionId> resumed_;  // their waits are over; what they had sent meanwhile is to run
  bool serving_ = false;
  bool settling_ = false;
  bool scripts_call_all_ = false;
  bool script_reads_ = false;  // the running script has called a command that reads
  std::string run_id_;
  SimTime started_{};
  std::chrono::seconds start_second_{};  // of the wall clock
  std::uint64_t run_ = 0;                // tells events of this run from those of an earlier one
  std::uint32_t starts_ = 0;
  bool running_ = false;
  bool paused_ = false;
  bool loading_ = false;
  bool stalled_ = false;  // in fsync, or asleep
  bool sleeps_ = false;   // DEBUG SLEEP: who waits for a key is served when it is over
  Duration asleep_{};
  // In the middle of a script, or EXEC, that may take time: others are told at its end, or when
  // they are told BUSY.
  bool withholds_ = false;
  std::vector<Saying> unsaid_;  // while stalled, or withheld
  std::vector<Named> named_;    // the first named_count_ are in use
  std::size_t named_count_ = 0;
  Reply scratch_;
};

}  // namespace holdfast::sim::redis
