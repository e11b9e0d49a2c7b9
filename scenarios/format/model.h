// Scenario: what a scenario file says, checked and with every name resolved. Times are unscaled.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/lock.h>

namespace holdfast::scenario {

// Where something stands in a file; lines and columns count from 1.
struct Origin {
  std::string file = {};
  int line = 0;
  int column = 0;
};

struct ParseError {
  Origin origin;
  std::string message;
  std::string text() const;  // "file:line:column: message"
};

enum class Persistence : std::uint8_t { none, rdb, aof_no, aof_everysec, aof_always };

// Which Redis a server is; in a simulation, what is not said is 7.0.
enum class RedisVersion : std::uint8_t {
  redis_6_2,
  redis_7_0,
  redis_7_2,
  redis_8_4,
  valkey_8,
  valkey_9,
};

// Sentinels look after a master, which they know by its server's name (FIDELITY 4).
struct MonitorSpec {
  std::vector<std::string> sentinels = {};  // their names; none: nobody does
  int quorum = 0;
  Duration down_after = std::chrono::seconds(30);
  Duration failover_timeout = std::chrono::minutes(3);
  int parallel_syncs = 1;
};

struct ServerSpec {
  std::string name;
  std::optional<RedisVersion> version = {};
  Persistence persistence = Persistence::none;
  std::string replica_of = {};    // name of its master; empty: a master
  Duration clock_offset{};        // of its wall clock, from the start
  std::int64_t clock_ppm = 0;     // rate error of its wall clock, from the start
  MonitorSpec monitor = {};       // of a master
  int min_replicas_to_write = 0;  // while it is a master
  std::chrono::seconds min_replicas_max_lag{10};
  Origin origin = {};
};

// The servers are a Redis Cluster (FIDELITY 5): the hash slots are spread evenly over the masters,
// in their order.
struct ClusterSpec {
  Duration node_timeout = std::chrono::seconds(15);
  Origin origin = {};
};

struct LatencySpec {
  Duration median = std::chrono::microseconds(200);
  Duration p99 = std::chrono::milliseconds(1);
};

// A guarded resource lives on a Redis server of its own ("guarded"), never on a lock node.
struct GuardedSpec {
  std::string name;
  bool fencing = false;                      // refuses accesses with a lower token than it has seen
  std::int64_t start = 0;                    // its value before the first write
  std::vector<std::string> checked_by = {};  // of lost-update, oversold, sum, runs-once
  bool fence_reads = true;  // false ("fencing": "writes"): reads carry no token and leave no mark
  std::vector<std::string> guarded_by = {};  // lock keys, as guarding.h finds them
  Origin origin = {};
};

// A lock protocol given as data. One step is one command; each waits for its answer or the node
// deadline, and the client passes Point::protocol_step between two steps.
struct ProtocolStep {
  // The command. $key, $token, $lease_ms, $lease_s and $lease_end_ms are replaced. A step given as
  // a script arrives here as EVAL script numkeys keys... args...
  std::vector<std::string> send;
  // The reply that lets the protocol go on, as text: "OK", "1", "nil", "$token". Absent: any answer
  // that is not an error.
  std::optional<std::string> expect = {};
};
enum class Believes : std::uint8_t {
  until_release,   // the client takes itself for the owner until it calls release
  ttl_from_send,   // until `lease` after the first acquire step was sent (or the last renewal)
  ttl_from_reply,  // until `lease` after the last acquire step was answered
};
enum class TokenKind : std::uint8_t {
  random,    // a fresh one for each try
  per_call,  // one for each acquire call, kept over all its tries
  constant,  // "1", whoever asks
  process,   // the client's name: the same for all its acquires
};
enum class ProtocolClock : std::uint8_t { monotonic, wall };
struct Protocol {
  std::string name;
  Duration lease{};  // as it counts in this scenario (LockOptions::ttl is the same)
  Believes believes = Believes::until_release;
  TokenKind token = TokenKind::random;
  bool quorum = false;      // every step on all nodes, a majority must say yes
  bool sequential = false;  // quorum: node after node instead of all at once
  // After the last acquire step: success only if less than `lease` has passed on `clock` since the
  // first was sent.
  bool check_elapsed = false;
  ProtocolClock clock = ProtocolClock::monotonic;  // of check_elapsed and of the wait for the lock
  // After a try that failed or stayed unanswered: the release steps run in the background, up to
  // so many times, until they are answered. 0: no clean-up.
  int cleanup_tries = 0;
  std::vector<ProtocolStep> acquire, renew, release;
  Duration every{};  // renewal period, 0: none
  Origin origin = {};
};

struct LockSpec {
  enum class Algorithm : std::uint8_t { single, redlock, protocol };
  Algorithm algorithm = Algorithm::single;
  std::vector<std::string> nodes;  // addresses
  // ttl, watchdog, retry, request_timeout, replicas, fencing, ... Files that say no `wake` poll:
  // what they show follows from `retry`.
  LockOptions options = {.wake = Wake::poll};
  std::optional<Protocol> protocol = {};
  bool reentrant = false;  // a client that has it may acquire it again (ReentrantLock)
  std::vector<std::string> guards = {};  // guarded resources; empty: all of the file
  Origin origin = {};
};

struct Step {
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
    stop,  // the client's steps are over
    skip,  // go on after the matching release
  };
  Kind kind = Kind::work;
  std::string target = {};             // lock key or guarded resource; of several keys: their set
  std::vector<std::string> keys = {};  // acquire_all, release_all: as they stand in the file
  Duration duration{};                 // work, sleep
  std::optional<Duration> wait = {};   // acquire: else LockOptions::wait
  std::optional<Duration> ttl = {};    // acquire: shorter than LockOptions::ttl, which is it else
  std::optional<std::string> value = {};  // write: a number; default: a running one
  // write: what this client last read of the resource (and the resource gave it), plus this; the
  // step is skipped when that last read gave nothing.
  std::optional<std::int64_t> add = {};
  std::optional<std::int64_t> if_above = {};  // write: only when the value last read is above this
  OnFailure on_failure = OnFailure::stop;
  int times = 1;                 // repeat
  std::vector<Step> steps = {};  // repeat
  Origin origin = {};
};

struct ClientSpec {
  std::string name;
  // When the lease is lost: true leaves the section at once, false goes on as if nothing happened.
  bool abort_on_loss = false;
  Duration wall_offset{};
  std::int64_t clock_ppm = 0;  // rate error of all its clocks
  std::vector<Step> steps;
  Origin origin = {};
};

// Says when a fault is injected. Exactly one of `at` and `on` is set in a scenario's faults.
struct Trigger {
  struct OnFailpoint {
    std::string client;
    Failpoint point = Failpoint::acquired;
    std::uint64_t nth = 1;  // Which hit of the failpoint, counted from 1.
    friend bool operator==(const OnFailpoint&, const OnFailpoint&) = default;
  };
  std::optional<Duration> at = {};  // Time since the start of the run.
  std::optional<OnFailpoint> on = {};
  Duration after{};  // Delay between the failpoint and the fault.
  // If set, the fault fires with this probability, at a uniformly random time in [at, at + within).
  std::optional<std::uint32_t> probability_ppm = {};
  Duration within{};
  friend bool operator==(const Trigger&, const Trigger&) = default;
};

enum class PartitionMode : std::uint8_t { hold, refuse };
enum class Direction : std::uint8_t { both, to_server, to_client };

// The fault kinds. scenarios/docs/faults.md describes them and explains how to add one.
struct Pause {
  std::optional<ThreadRole> thread = {};  // Pauses only this thread of a client.
};
struct Crash {
  bool power_loss = false;  // Also loses the writes that were not fsynced.
  std::optional<Duration> restart_after = {};
  std::optional<Persistence> persistence = {};  // Overrides the server's setting at the restart.
};
struct Restart {
  std::optional<Persistence> persistence = {};  // Overrides the server's setting.
  std::string replica_of = {};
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
using Fault = std::variant<Pause, Crash, Restart, ClockChange, Partition, Reset, Delay, DropReply,
                           Promote, Evict, Flush, ErrorReply, SlowFsync>;

// A fault with its target and timing.
struct FaultSpec {
  Fault effect = {};
  // The affected process. For a link, `target` is the client, Sentinel or master, and `peer` is the
  // other end. For ErrorReply, `peer` is the affected client, or empty for all.
  // `holdfast fault` has two more links: an empty `target` means all clients of `peer`, and
  // `target == peer` means that replica's link to any master.
  std::string target = {}, peer = {};
  Trigger when = {};
  std::optional<Duration> duration = {};  // If absent, the fault lasts until the run ends.
  Origin origin = {};

  template <class... Kinds>
  bool is() const {
    return (std::holds_alternative<Kinds>(effect) || ...);
  }
  template <class Kind>
  const Kind* as() const {
    return std::get_if<Kind>(&effect);
  }
  bool same_kind(const FaultSpec& other) const { return effect.index() == other.effect.index(); }
  bool has_ends(std::string_view a, std::string_view b) const {
    return (target == a && peer == b) || (target == b && peer == a);
  }
  std::optional<Duration> restart_after() const;  // Is empty unless this is a crash.
  bool freezes_clock() const;
  // Returns true if the client pauses or kills its own process at the failpoint, so that none of
  // its code runs between the failpoint and the fault.
  bool is_self_injected() const;
  // Returns text such as "pause A for 15 s when it hits before_write (2nd time)".
  std::string describe() const;
};

// An observable fact without which a run proves nothing, in a small fixed grammar (see requires.h).
struct Require {
  std::string text;
  Origin origin = {};
};

enum class Expectation : std::uint8_t {
  holds,            // in all judged runs
  violated,         // in every judged run
  can_be_violated,  // in at least one
};

// A broken form of this scenario, which must fail: this file with `set` changed (JSON pointer ->
// JSON text; empty: the file as it is), or run on a mutant of the lock core.
struct NegativeControl {
  std::string name;
  std::string mutant = {};
  std::map<std::string, std::string> set = {};
  std::vector<std::string> violates = {};  // invariants that must then be violated
  Origin origin = {};
};

struct Scenario {
  std::string name;
  std::string description;
  std::vector<std::string> source;
  bool sim = true, live = false;
  std::vector<ServerSpec> servers;
  std::vector<std::string> sentinels = {};  // all that servers name, each once
  std::optional<ClusterSpec> cluster = {};
  LatencySpec latency;
  std::vector<GuardedSpec> guarded;
  ServerSpec guarded_server = {.name =
                                   "guarded"};  // where they live; durable when a fault kills it
  LockSpec lock;
  std::vector<ClientSpec> clients;
  std::vector<FaultSpec> faults;
  std::vector<Require> requires_facts;
  Duration until = std::chrono::seconds(120);
  std::vector<NegativeControl> negative_controls;
  std::map<std::string, Expectation> expect;  // by invariant name; the others must hold
  double min_checked = 0.9;                   // least share of runs judged, for "met"
  std::optional<double> live_scale = {};      // default --scale of live runs
  std::string file = {};
  std::string text = {};                  // the file as read, for reports
  std::vector<ParseError> warnings = {};  // what may be run, but is hardly what was meant
};

// One of `servers`, or by "guarded" the guarded resources' own; null: there is none of that name.
const ServerSpec* find_server(const Scenario& scenario, std::string_view name);
bool is_client(const Scenario& scenario, std::string_view name);
bool is_sentinel(const Scenario& scenario, std::string_view name);
// The master at the head of the chain that `server` of `servers` is in when the scenario begins.
const std::string& first_master(const Scenario& scenario, const std::string& server);
// Whether any client, server or sentinel ever asks that server anything.
bool is_used(const Scenario& scenario, const std::string& server);

}  // namespace holdfast::scenario
