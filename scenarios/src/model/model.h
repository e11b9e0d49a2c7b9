// The validated contents of a scenario file. scenarios/docs/format.md documents the keys.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <holdfast/async_client.h>
#include <holdfast/env.h>

#include "lockcore/src/lock/full_lock_options.h"
#include "reports/check/finding_name.h"
#include "reports/history/claim.h"
#include "reports/history/protection.h"
#include "scenarios/src/model/fact.h"
#include "scenarios/src/model/text/line_pattern.h"
#include "sim/redis/defaults.h"

namespace holdfast::model {

// A position in a file. Lines and columns start at 1.
struct Origin {
  std::string file = {};
  int line = 0;
  int column = 0;
};

struct ParseError {
  Origin origin;
  std::string message;
  std::string advice = {};  // How to fix the file, unless `message` already says so.

  std::string with_advice() const { return advice.empty() ? message : message + "; " + advice; }
  std::string text() const;  // Returns "file:line:column: message; advice".
};

struct Distribution;  // See distribution.h.
using RandomDuration = std::shared_ptr<const Distribution>;

using sim::kDefaultVersion;
using sim::Persistence;
using sim::RedisVersion;

// Returns the latest simulated version that is not newer than a release, or else the oldest.
RedisVersion version_family(bool is_valkey, int major, int minor);

// The Sentinel configuration of one master. The server's name is also its Sentinel master name.
struct MonitorSpec {
  std::vector<std::string> sentinels = {};  // Empty if the master is not monitored.
  int quorum = 0;
  Duration down_after = sim::kDefaultDownAfter;
  Duration failover_timeout = sim::kDefaultFailoverTimeout;
  int parallel_syncs = sim::kDefaultParallelSyncs;
  bool has_config = false;  // These settings come from the master's "config".
};

// Which keys a server can evict. It evicts nothing with noeviction, or without a limit on memory.
enum class Evicts : std::uint8_t { nothing, keys_with_ttl, any_key };

// A set of things that can happen in a run.
using Circumstances = std::uint32_t;
inline constexpr Circumstances kNetworkDelay = 1U << 0U;
inline constexpr Circumstances kRestart = 1U << 1U;  // A power loss is one too.
inline constexpr Circumstances kPowerLoss = 1U << 2U;
inline constexpr Circumstances kEviction = 1U << 3U;
inline constexpr Circumstances kFailover = 1U << 4U;
inline constexpr Circumstances kClusterFailover = 1U << 5U;  // Each kFailover in a Cluster is one.
inline constexpr Circumstances kSlotMigration = 1U << 6U;
inline constexpr Circumstances kAllRuns =
    ~Circumstances();  // Includes those in which nothing happens.

// A directive or a release of the user's servers that can affect a lock, and that Holdfast does not
// simulate. See gaps.h.
struct ModelGap {
  Circumstances touches = kAllRuns;
  Origin origin = {};
  std::string reason = {};  // A clause, such as "tls-port 6380 is not simulated".
  std::string advice = {};
  bool is_of_release = false;
};

struct ServerSpec {
  std::string name;
  // The server's own "version", or else the first in the file. Empty if the file has none.
  std::optional<RedisVersion> version = {};
  sim::EarlyRelease early = sim::EarlyRelease::none;
  Persistence persistence = sim::kDefaultPersistence;
  std::string replica_of = {};  // Empty for a master.
  Duration clock_offset{};      // The initial offset of the wall clock.
  std::int64_t clock_ppm = 0;   // The initial rate error of the wall clock.
  MonitorSpec monitor = {};
  int min_replicas_to_write = 0;
  std::chrono::seconds min_replicas_max_lag = sim::kDefaultMinReplicasMaxLag;
  // Does not apply to the syncs before the run.
  std::chrono::seconds repl_diskless_sync_delay = sim::kDefaultDisklessSyncDelay;
  bool has_config = false;  // The settings above come from "config". Only that sets the next four.
  Evicts evicts = Evicts::any_key;
  std::string save_points{sim::kDefaultSavePoints};                  // Applies to Persistence::rdb.
  std::vector<std::pair<std::string, std::string>> directives = {};  // As for CONFIG SET.
  std::vector<std::string> disabled_commands = {};  // In lower case. Only clients lack them.
  bool disconnects_when_demoted = false;  // As a managed service does, it closes its connections.
  bool synchronous = false;  // Commits on the PostgreSQL primary wait for this standby.
  int port = 0;  // If not 0, this port of an application's localhost leads to the server.
  Origin origin = {};
};

// Redis Cluster settings. The hash slots are divided evenly among the masters, in file order.
struct ClusterSpec {
  Duration node_timeout = sim::kDefaultNodeTimeout;
  Origin origin = {};
};

struct LatencySpec {
  Duration median = std::chrono::microseconds(200);
  Duration p99 = std::chrono::milliseconds(1);
};

// An integer that the lock protects. It is stored on a separate Redis server named "guarded".
struct GuardedSpec {
  std::string name;
  bool fencing = false;    // Rejects accesses whose token is below the highest seen.
  std::int64_t start = 0;  // The initial value.
  std::vector<std::string> checked_by = {};  // Application checks, such as "oversold".
  bool fence_reads = true;  // If false, reads neither check nor advance the fencing token.
  std::vector<std::string> guarded_by = {};  // The lock keys that protect this resource.
  history::Protection protection = history::Protection::none;  // Never together with `fencing`.
  bool has_blind_writes = false;  // Some write to it does not depend on a read.
  bool repeats_task = false;      // A later holder would run its task again.
  Origin origin = {};

  // Returns true if all writes are runs of one task. Otherwise each is a job of its own.
  bool is_task() const;
  // Returns true if a test's job must not read, which would earn it a protection that it lacks.
  bool is_written_unread() const { return rests_on_read(protection) && has_blind_writes; }
  // Returns true if the resource checks everything that two holders could do to it.
  bool is_protected() const;
};

// The end of each error about a lock that cannot issue the tokens that a resource checks.
inline constexpr std::string_view kInsteadOfFencing =
    R"(replace its "fencing" by "protection": "version", "store_token" or "idempotency_key")";

// One command of a lock protocol. The client waits for the reply or the request timeout, and hits
// Failpoint::protocol_step before the next command.
struct ProtocolStep {
  // The arguments, which may contain variables such as $key. A script step becomes EVAL.
  std::vector<std::string> send;
  // The required reply, such as "OK", "1", "nil" or "$token". If unset, any non-error reply passes.
  std::optional<std::string> expect = {};
};
enum class TokenKind : std::uint8_t {
  random,    // A new token for each attempt.
  per_call,  // One token for all attempts of an acquire call.
  constant,  // Always "1".
  process,   // The client's name.
};
enum class ProtocolClock : std::uint8_t { monotonic, wall };
struct Protocol {
  std::string name;
  Duration lease{};  // Equal to LockOptions::ttl after parsing.
  history::Claim claim = history::Claim::none;
  TokenKind token = TokenKind::random;
  std::string stored_at =
      {};                   // The server key of a lock, such as "lock:$key". Empty means inferred.
  bool quorum = false;      // Sends each step to all nodes and requires a majority.
  bool sequential = false;  // Contacts the nodes one by one instead of in parallel.
  // Fails an attempt that took `lease` or longer.
  bool check_elapsed = false;
  ProtocolClock clock = ProtocolClock::monotonic;  // Times check_elapsed and the acquire timeout.
  // How often to try the release steps in the background after a failed attempt, until they get a
  // reply. Zero disables the cleanup.
  int cleanup_tries = 0;
  std::vector<ProtocolStep> acquire, renew, release;
  // The steps of a reader. All are empty unless the lock is a read-write lock.
  std::vector<ProtocolStep> read_acquire, read_renew, read_release;
  Duration every{};               // The renewal interval, or zero for no renewals.
  bool renew_after_error = true;  // Keeps renewing after an error reply or a timeout.
  bool reconnect = true;          // Sets Endpoint::replace_stalled.
  Origin origin = {};

  std::vector<const std::vector<ProtocolStep>*> step_lists() const {
    return {&acquire, &renew, &release, &read_acquire, &read_renew, &read_release};
  }
  bool has_deadline() const {
    return claim == history::Claim::deadline || claim == history::Claim::deadline_from_reply;
  }
  // Returns true if an argument of some step contains `variable`, such as "$permits".
  bool uses(std::string_view variable) const;
  // Returns true if some operation sends two commands in a row, and so hits protocol_step.
  bool has_gaps() const;
};

inline constexpr std::size_t kMaxDriverClients = 32;  // Each is a child process.

// A lock library in a child process. With neither `file` nor `command`, the driver is a shipped
// one.
struct DriverSpec {
  std::string name = {};                  // As written in the scenario.
  std::string file = {};                  // An absolute path.
  std::vector<std::string> command = {};  // As written in the scenario.
  std::string folder = {};                // Where `command` runs and `name` was found. Absolute.
  // For a shipped driver, the folder from which it looks upwards for the user's copy of its
  // library. It is empty for Holdfast's own scenarios, which test the pinned versions.
  std::string project = {};
  std::string options = "{}";                   // A JSON object.
  std::optional<bool> watchdog = {};            // Overrides LockOptions::watchdog.
  std::map<std::string, std::string> env = {};  // As written. See driver_variables.h.
  Origin origin = {};
  std::string_view noun = "driver";  // What errors call it. See ProgramSpec::launch.
};

// Where a setting of the lock comes from.
enum class SettingSource : std::uint8_t {
  file,      // The file declares it, or its default applies.
  omitted,   // The file leaves it to the user's driver, and the value is only the default.
  measured,  // The file leaves it to the user's driver, and a run has shown the value.
};

struct LockSpec {
  enum class Algorithm : std::uint8_t { single, redlock, protocol };
  Algorithm algorithm = Algorithm::single;
  std::vector<std::string> nodes;  // Server names.
  FullLockOptions options = {};
  // The code that implements the lock. The first alternative is Holdfast's own lock library.
  std::variant<std::monostate, Protocol, DriverSpec> implementation = {};
  bool reentrant = false;                // A holder may acquire its lock again.
  int permits = 1;                       // How many clients may hold the lock at once.
  bool is_owned_by_process = false;      // Callers in one process do not exclude each other.
  bool is_left_to_expire = false;        // A release need not remove the key.
  std::vector<std::string> guards = {};  // The protected resources. Empty means all.
  SettingSource ttl_source = SettingSource::file, watchdog_source = SettingSource::file;
  SettingSource retry_source = SettingSource::file;
  Origin origin = {};

  // Use these accessors only to parse, change or run the lock. To learn what the lock promises, use
  // history::LockClaims. The pointers are null for another kind of lock.
  bool is_built_in() const { return std::holds_alternative<std::monostate>(implementation); }
  Protocol* protocol() { return std::get_if<Protocol>(&implementation); }
  const Protocol* protocol() const { return std::get_if<Protocol>(&implementation); }
  const DriverSpec* driver() const { return std::get_if<DriverSpec>(&implementation); }

  // Returns true if the lock is known to need a majority of `nodes`. For a driver, that is unknown.
  bool uses_quorum() const {
    return algorithm == Algorithm::redlock || (protocol() && protocol()->quorum);
  }
};

struct Step {
  static constexpr int kForever = std::numeric_limits<int>::max();  // A value of `times`.
  enum class Kind : std::uint8_t {
    acquire,
    release,
    acquire_all,
    release_all,
    extend,
    write,
    read,
    work,
    sleep,
    check_held,
    repeat
  };
  enum class OnFailure : std::uint8_t {
    stop,   // Skips all remaining steps.
    skip,   // Continues after the matching release.
    retry,  // Calls again after each LockOptions::retry until the wait has passed, and then skips.
  };
  Kind kind = Kind::work;
  // The lock key or resource name. For several keys, their sorted list, one per line.
  std::string target = {};
  std::vector<std::string> keys = {};     // The keys of acquire_all or release_all, in file order.
  Duration duration{};                    // The length of a work or sleep step.
  std::optional<Duration> wait = {};      // Overrides LockOptions::wait.
  std::optional<Duration> ttl = {};       // Overrides LockOptions::ttl, and must not exceed it.
  std::optional<std::string> value = {};  // The number to write. Default: a sequence number.
  // Writes the value that the client last read, plus this. The step is skipped if that read failed.
  std::optional<std::int64_t> add = {};
  std::optional<std::int64_t> if_above = {};  // Writes only if the value last read exceeds this.
  OnFailure on_failure = OnFailure::stop;
  std::optional<Duration> retry = {};          // Overrides LockOptions::retry for OnFailure::retry.
  std::optional<Duration> wait_per_call = {};  // Limits the wait of each call of OnFailure::retry.
  int times = 1;                               // Used by repeat steps.
  std::vector<Step> steps = {};                // Used by repeat steps.
  RandomDuration random_duration = {};  // If set, replaces `duration`, which holds its median.
  bool reads = false;                   // An acquire asks for a read lock, which readers can share.
  bool throws = false;       // The protected code before this release ends with an exception.
  bool unless_lost = false;  // The client skips this release if it knows that it has lost the lock.
  Origin origin = {};
};

// HTTP requests that a program gets at random intervals.
struct RequestSpec {
  std::string line;  // Such as "POST /buy".
  std::string body = {};
  std::map<std::string, std::string> headers = {};
  // The mean interval. If zero, the request is sent after each response to the previous entry.
  Duration every{};
  int port = 0;  // 0 means the first port on which the program listens.
};

// A process of an application. It runs unchanged, and has no steps.
struct ProgramSpec {
  enum class Role : std::uint8_t {
    copy,     // An entry of "clients".
    service,  // Other programs can connect to it, as a node with its name.
    setup,    // It only has `setup`, which fills Redis.
    check,    // It runs after the time limit. Without a command, it is ApplicationSpec::script.
  };
  Role role = Role::copy;
  DriverSpec launch = {};  // The command and its folder.
  std::map<std::string, std::string> env = {};
  Duration start{};
  std::vector<RequestSpec> requests = {};
  bool is_extra = false;  // See Load::extra_copy.

  // The fields below are for services.
  std::string data = {};   // The absolute path of the file or folder that is copied to $DATA.
  std::string ready = {};  // Text in the output line that shows the service to be ready.
  std::string user = {};
  int port = 0;  // If not 0, this port of each program's localhost leads to the service.
  // "postgresql" or "mysql", if Holdfast supplies the command. `data` is then an SQL file or empty.
  std::string database = {};
  std::string database_name = {}, database_user = {};
  std::vector<std::string> setup = {};  // A command that prepares that database, and Redis.
};

// How a trial changes the requests and copies that an application's file declares.
struct Load {
  // If positive, each copy gets each request only this often, starting when all copies listen.
  int burst = 0;
  bool extra_copy = false;  // Each entry of "clients" with two copies has a third.
};

// The "app" section: how to recognize an application's jobs, and how to check its results.
struct ApplicationSpec {
  LinePattern job, begin, end;
  std::string key = {};     // The lock's key, or empty.
  std::string script = {};  // The final check, if it is in Lua.
  Load load = {};
};

struct ClientSpec {
  std::string name;
  // If true, the client leaves its critical section as soon as its lease is lost.
  bool abort_on_loss = false;
  Duration wall_offset{};
  std::int64_t clock_ppm = 0;  // The rate error of all the client's clocks.
  std::vector<Step> steps;
  std::string group = {};  // The entry of "clients" whose "count" created this client, or empty.
  Origin origin = {};
  std::optional<DriverSpec> driver = {};  // If set, replaces the scenario's lock for this client.
  int distinct_keys = 0;  // If positive, the group's lock keys end in ":1" up to this number.
  // If set, the client is another thread or task in the process of this earlier client.
  std::string process = {};
  std::optional<ProgramSpec> program = {};  // Set for all clients of an application.

  bool is(ProgramSpec::Role role) const { return program && program->role == role; }
};

// Says when a fault is injected. Exactly one of `at` and `on` is set in a scenario's faults.
struct Trigger {
  struct OnFailpoint {
    std::string client;
    Failpoint point = Failpoint::acquired;
    std::uint64_t nth = 1;  // Which hit of the failpoint, counted from 1.
    // For command_sent. If set, only the commands with this call and name count: "release GET".
    std::string command = {};
    friend bool operator==(const OnFailpoint&, const OnFailpoint&) = default;
  };
  std::optional<Duration> at = {};  // Time since the start of the run.
  std::optional<OnFailpoint> on = {};
  Duration after{};  // Delay between the failpoint and the fault.
  // If set, the fault fires with this probability, at a uniformly random time in [at, at + within).
  std::optional<std::uint32_t> probability_ppm = {};
  Duration within{};
  RandomDuration every = {};  // If set, the fault recurs at these intervals, counted from `at`.
  friend bool operator==(const Trigger&, const Trigger&) = default;
};

// Returns the trigger that fires `by` later than `when`.
inline Trigger delayed(Trigger when, Duration by) {
  (when.at ? *when.at : when.after) += by;
  return when;
}

enum class PartitionMode : std::uint8_t { hold, refuse, stall, buffer };  // As in sim/core/link.h.
// `to_server` is from FaultSpec::target to FaultSpec::peer, whichever opened the connection.
enum class Direction : std::uint8_t { both, to_server, to_client };

// Returns the same direction as seen from the other end of the link.
constexpr Direction reversed(Direction direction) {
  if (direction == Direction::both) return direction;
  return direction == Direction::to_server ? Direction::to_client : Direction::to_server;
}

// The fault kinds. scenarios/docs/faults.md describes them, and fault_kinds.h explains how to add
// one.
struct Pause {
  std::optional<ThreadRole> thread = {};  // Pauses only this thread of a client.
};
struct Crash {
  bool power_loss = false;  // Also loses the writes that were not fsynced.
  std::optional<Duration> restart_after = {};
  std::optional<Persistence> persistence = {};  // Overrides the server's setting at the restart.
  bool orderly = false;  // The server gets SHUTDOWN NOW instead of SIGKILL, and so saves its data.
};
struct Restart {
  std::optional<Persistence> persistence = {};  // Overrides the server's setting.
  std::string replica_of = {};
  bool orderly = false;  // As in Crash.
};
struct ClockChange {
  // A drift replaces the clock's rate error, whereas a slew adds to it.
  enum class Mode : std::uint8_t { step, drift, slew, freeze };
  Mode mode = Mode::step;
  Duration step{};
  std::int64_t rate_ppm = 0;
};
struct Partition {
  PartitionMode mode = PartitionMode::hold;
  Direction direction = Direction::both;
  // If not empty, the fault is a split: it cuts every link between two groups, and has no target or
  // peer. The names are as written, such as "n1" or "each worker". See links.h.
  std::vector<std::vector<std::string>> groups = {};

  // Returns true if all messages in `direction` wait for the end of the fault.
  bool holds() const { return mode == PartitionMode::hold || mode == PartitionMode::buffer; }
};
struct Reset {};
struct Delay {
  Duration by{};
  Direction direction = Direction::both;
};
struct DropReply {
  std::uint32_t count = 1;
  bool then_reset = false;
};
struct Promote {
  std::optional<Duration> old_master_returns_after = {};  // The parser adds a Restart for this.
  // If set, the master's host name resolves to the replica after this time, and open connections
  // stay. Otherwise its address leads there at once, and they are reset.
  std::optional<Duration> name_moves_after = {};
  std::optional<Duration> old_master_demoted_after = {};  // When it gets REPLICAOF.
  // When the other replicas get REPLICAOF. One that is paused, or cut off from the new master, gets
  // it when that fault ends.
  std::optional<Duration> replicas_follow_after = {};
};
struct Evict {
  std::string key = {};
};
struct Flush {};
struct ErrorReply {
  std::string text = {};
  bool writes_only = false;
};
struct SlowFsync {
  Duration by{};
};
struct Failover {
  std::string mode = {};    // For Redis Cluster: "force", "takeover", or empty to lose no write.
  std::string master = {};  // For Sentinel: the master name.
};
struct MigrateSlot {
  std::string key = {};  // Selects the slot.
};
struct Cancel {};  // Ends a client's acquire in progress, and leaves the other callers alone.
using Fault =
    std::variant<Pause, Crash, Restart, ClockChange, Partition, Reset, Delay, DropReply, Promote,
                 Evict, Flush, ErrorReply, SlowFsync, Failover, MigrateSlot, Cancel>;

// The most restarts of one client that the faults of a scenario file may ask for.
inline constexpr int kMaxClientRestarts = 15;

// The processes or links on which a fault recurs, each on its own schedule.
struct FaultGroup {
  std::string target = {}, peer = {};  // For descriptions, such as "each worker".
  std::vector<std::pair<std::string, std::string>> members = {};  // Each target and peer.
};

// A fault with its target and timing.
struct FaultSpec {
  Fault effect = {};
  // The affected process, or the ends of a link in the order of order_link_ends(). For ErrorReply,
  // `peer` is the affected client, or empty for all.
  std::string target = {}, peer = {};
  Trigger when = {};
  std::optional<Duration> duration = {};  // If absent, the fault lasts until the run ends.
  Origin origin = {};
  // If set, replaces `duration` or Crash::restart_after, which holds its median.
  RandomDuration random_duration = {};
  // If set, `target` and `peer` are those of the group's first member.
  std::shared_ptr<const FaultGroup> group = {};
  bool is_recorded = false;  // It has a fixed time, and the file has "recorded_faults".
  bool on_leader = false;    // The backend's leader replaces `target` each time the fault fires.

  // Returns true if a run counts even when this fault has no effect.
  bool is_optional() const { return when.probability_ppm || when.every || is_recorded; }

  template <class... Kinds>
  bool is() const {
    return (std::holds_alternative<Kinds>(effect) || ...);
  }
  template <class Kind>
  const Kind* as() const {
    return std::get_if<Kind>(&effect);
  }
  bool same_kind(const FaultSpec& other) const { return effect.index() == other.effect.index(); }
  bool is_split() const { return is<Partition>() && !std::get<Partition>(effect).groups.empty(); }
  // Returns true if `name` is a target or peer, also of a member of `group`, or if a split lists
  // it.
  bool involves(std::string_view name) const;
  bool has_ends(std::string_view a, std::string_view b) const {
    return (target == a && peer == b) || (target == b && peer == a);
  }
  std::optional<Duration> restart_after() const;  // Is empty unless this is a crash.
  bool freezes_clock() const;
  bool moves_name() const;
  bool is_orderly() const;  // Is false unless this is a crash or a restart.
  // Returns true if the client pauses or kills its own process at the failpoint, so that none of
  // its code runs between the failpoint and the fault.
  bool is_self_injected() const;
  // Returns text such as "pause A for 15 s before its 2nd write".
  std::string describe() const;
};

enum class Expectation : std::uint8_t {
  holds,            // No checked run violates the check.
  violated,         // Every checked run violates the check.
  can_be_violated,  // At least one checked run violates the check.
};

// A variant of the scenario that must violate a check. It applies the overrides in `set` (see
// overrides.h). Without them, it is the scenario as written.
struct NegativeControl {
  std::string name;

  std::map<std::string, std::string> set = {};
  std::vector<std::string> violates = {};  // The checks that must be violated.
  Origin origin = {};
};

// Where a scenario that `holdfast test` saved comes from.
struct FindingSource {
  std::string file;                             // The lock file. See checkout.h.
  std::map<std::string, std::string> set = {};  // The search's overrides of that file.
};

// An entry of "accept": a known finding, which does not fail a command.
struct Accepted {
  std::string written, reason;
  check::FindingName name{written};
};

// An entry of "survives" or "max_blocked": what the file requires in one row of the table.
struct Requirement {
  std::string row;                    // The parser does not check this name.
  std::optional<Duration> size = {};  // The fault's size, or the limit. Not set for `true`.
  Origin origin = {};                 // The position of the name.
  int servers = 0;                    // The size, if the file gives it as a number.
};

// Lets simulated waiters skip polls. For a driver, see clients/external/poll_skipper.h. The
// built-in lock marks its polls itself (see Polling), and needs neither field.
struct SleepingWaiters {
  Duration interval{};    // The mean time from one poll to the next. It is positive.
  Duration least_wait{};  // An acquire with a shorter wait makes all its polls.
  std::optional<Duration> own_wait = {};  // When a call gives up, if it ignores the caller's wait.
};

// The ways in which a search makes its runs cheaper. A run that has used one may differ from the
// exact run of its seed, so it is never a witness.
struct Shortcuts {
  bool has_late_timers = false;  // A driver whose timers keep firing without effect is woken late.
  std::optional<SleepingWaiters> sleeping_waiters = {};
  // Idle servers get no heartbeats and, with `has_late_timers`, few pings and scans.
  bool has_sleeping_heartbeats = false;
};

struct Scenario {
  std::string name;
  std::string description;
  std::vector<std::string> source;
  // Where the scenario runs. A file without "worlds" runs wherever it can.
  bool sim = true, live = false;
  bool lists_worlds = false;
  std::string why_not_live = {};  // The reason, if the parser has not set `live`.
  std::string backend = "redis";  // What `servers` run. Also "etcd", "zookeeper" or "postgresql".
  std::vector<ServerSpec> servers;
  std::vector<std::string> sentinels = {};  // The names of all sentinels, without duplicates.
  std::optional<ClusterSpec> cluster = {};
  std::vector<ModelGap> gaps = {};
  LatencySpec latency;
  RandomDuration replication_lag = {};  // Added to the latency from a master to its replicas.
  std::vector<GuardedSpec> guarded;
  // Stores the guarded resources. It uses an AOF if any fault crashes or restarts it.
  ServerSpec guarded_server = {.name = "guarded"};
  LockSpec lock;
  std::vector<ClientSpec> clients;
  std::optional<ApplicationSpec> application = {};  // If set, `lock` only lists the masters.
  bool has_default_clients = false;  // The file has no "clients". The parser supplies some.
  std::vector<FaultSpec> faults;
  std::vector<Fact> required_facts;  // A run counts only if they all occur. See requires.h.
  Duration until = std::chrono::seconds(120);
  // A simulated run with more events than this stops with the verdict "out of budget".
  std::uint64_t max_events = 10'000'000;
  std::vector<NegativeControl> negative_controls;
  std::map<std::string, Expectation> expect;  // Checks that are not listed must hold.
  // The entries of "expect" that name a cause or a design limit instead of a check.
  std::map<std::string, Expectation> expect_causes = {};
  // Set if "expect" is a phrase. That also allows related violations; see related_violations.h.
  std::string outcome_text = {};
  // "expect" has "a blocked lock". Unlike `progress`, that also counts a lock that is not to blame.
  bool expects_blocked_lock = false;
  std::vector<Accepted> accepted = {};
  std::optional<Duration> work = {};  // How long the user's job holds the lock.
  std::vector<Requirement> survives = {};
  std::optional<Duration> max_blocked = {};           // The limit for check::Measurement::blocked.
  std::vector<Requirement> max_blocked_in_rows = {};  // Set instead if "max_blocked" names rows.
  bool has_recorded_faults = false;                   // The file's "recorded_faults".
  bool checks_handover = false;                       // Set by commands that look for weaknesses.
  Shortcuts shortcuts = {};                           // No file can set this.
  double min_checked = 0.9;                           // The fraction of runs that must be checked.
  std::uint64_t seeds = 1000;                         // The default --seeds for simulated runs.
  std::optional<double> live_scale = {};              // The default --scale for live runs.
  std::optional<FindingSource> finding = {};
  std::string file = {};
  std::string text = {};                         // The file's contents, for reports.
  std::vector<std::string> included_files = {};  // The paths of other files that the parser read.

  // Returns what "expect" says about the check with this name, if it lists the check.
  std::optional<Expectation> expected(std::string_view check) const;
  // Returns the reason for which the file accepts the finding, or "".
  std::string why_accepted(const check::Finding& found) const;
  bool accepts(const check::Finding& found) const { return !why_accepted(found).empty(); }
  std::map<std::string, std::string> overrides = {};  // Applied to `text`. See overrides.h.
  std::vector<ParseError> warnings = {};              // Valid but probably unintended constructs.

  bool is_redis() const { return backend == "redis"; }
  bool elects_leader() const { return backend == "etcd" || backend == "zookeeper"; }
};

// Returns the scenario's warnings, and one for each key that only `holdfast test` reads.
std::vector<ParseError> warnings_for_run(const Scenario& scenario);

// Returns the lock's request timeout, or else the built-in lock's default. A protocol or driver
// gets the default for Redlock, however many nodes it has.
Duration request_timeout(const LockSpec& lock);

// Returns false for an eviction or a flush that the server's configuration rules out.
bool allows(const ServerSpec& server, const Fault& fault);
// Returns the first server that has disabled the command, whose name is in lower case, or null.
const ServerSpec* server_without(const Scenario& scenario, std::string_view command);
// Returns the server with this name, which may be "guarded", or null.
const ServerSpec* find_server(const Scenario& scenario, std::string_view name);
bool is_client(const Scenario& scenario, std::string_view name);
bool is_sentinel(const Scenario& scenario, std::string_view name);
bool is_service(const Scenario& scenario, std::string_view name);
// Replaces the load of an application, and with it the extra copies.
void set_load(Scenario& scenario, Load load);
// Returns the fault's duration, or the time until its restart, or else 0.
inline Duration time_to_heal(const FaultSpec& fault) {
  return fault.duration.value_or(fault.restart_after().value_or(Duration()));
}
// Returns the names of the checks for which an application has evidence.
std::vector<std::string> application_checks(const Scenario& scenario);
// Returns the first client of the process that the client `name` runs in, or else `name` itself.
std::string process_of(const Scenario& scenario, const std::string& name);
// Returns true if the scenario asks for the check `slow-handover`, which is off by default.
inline bool checks_handover(const Scenario& scenario) {
  return scenario.checks_handover || scenario.expect.contains("slow-handover");
}
// Returns the checks that apply to the scenario, the most severe first. That leaves out, for
// example, a check that no guarded resource declares, or a check for drivers if there is none.
std::vector<check::Check> applicable_checks(const Scenario& scenario);
// Returns true if a cancel fault targets the client.
bool may_be_cancelled(const Scenario& scenario, const std::string& client);
// Returns true if the steps, or the loops among them, have a step of this kind.
bool has_step(const std::vector<Step>& steps, Step::Kind kind);
// Returns the master at the head of `server`'s replication chain when the scenario starts.
const std::string& first_master(const Scenario& scenario, const std::string& server);
// Returns true if a fault moves a host name. The clients then connect by name, in both worlds.
bool moves_a_name(const Scenario& scenario);
// Returns true if any client, server or sentinel can connect to `server`.
bool is_used(const Scenario& scenario, const std::string& server);

// Returns the client's own driver, or else the scenario's, or null.
const DriverSpec* driver_of(const Scenario& scenario, const ClientSpec& client);
bool has_driver(const Scenario& scenario, std::string_view client);
// Returns true if runs need child processes: drivers, or the programs of an application.
bool uses_drivers(const Scenario& scenario);
bool is_driver_failpoint(Failpoint point);
// Returns "node", "python", "java", "go", "php" or "cpp" for the file's extension, or "".
std::string_view driver_language(std::string_view file);

std::vector<std::string> server_names(const Scenario& scenario);
std::vector<std::string> client_names(const Scenario& scenario);
std::vector<std::string> guarded_names(const Scenario& scenario);

}  // namespace holdfast::model
